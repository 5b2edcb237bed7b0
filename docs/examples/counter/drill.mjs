async function call({ url, signal }, method) {
  const response = await fetch(url, { method, signal });
  const text = await response.text();
  if (!response.ok) throw new Error(`${response.status} ${text}`);
  return Number(text);
}

export const read = (member) => call(member, "GET");
export const add = (member) => call(member, "POST");
