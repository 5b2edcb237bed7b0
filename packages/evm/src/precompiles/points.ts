import type { IField } from "@noble/curves/abstract/modular.js";
import type { WeierstrassPoint, WeierstrassPointCons } from "@noble/curves/abstract/weierstrass.js";

/** Returns the point (x, y), where (0, 0) is infinity, or undefined if it is off the curve. Ignores its order. */
export function pointAt<Field>(
  curve: WeierstrassPointCons<Field>,
  field: IField<Field>,
  x: Field,
  y: Field,
): WeierstrassPoint<Field> | undefined {
  if (!field.isValid(x) || !field.isValid(y)) return undefined;
  if (field.is0(x) && field.is0(y)) return curve.ZERO;
  // The term with a is missing, because it is 0 for all curves here.
  const right = field.add(field.mul(field.sqr(x), x), curve.CURVE().b);
  return field.eql(field.sqr(y), right) ? curve.fromAffine({ x, y }) : undefined;
}
