/** Fills the marked parts of systems/NAME/monitoring/alerts.yaml. A system's own alerts are written there by hand. */
import { integrity } from "./integrity-alerts.mjs";
import { absence, backups, capacity, readers, rollouts, standby, starvation } from "./shared-alerts.mjs";
import { compact, GENERATED } from "./text.mjs";

/**
 * - `metric`: one that every member reports; `backedUpMetric`, if only some of them have data to back up.
 * - `outage`: the name of the alert for a system that does not serve.
 * - `firstPod`: how to find an installation's first pod, and the installation in that pod's name.
 * - `isStore`: it has an archived log, and may have a standby. The others have scheduled backups with keys.
 * - `statefulSets`: those whose rollout a guard may hold, and what follows the installation in their names.
 * - `resources`: those that `NearlyFull` watches, if not all.
 */
const SYSTEMS = {
  kvstore: {
    metric: "kvstore_is_primary",
    outage: "NoPrimary",
    firstPod: { matchers: 'pod=~".+-0", pod!~".+-shard-[0-9]+-0"', pattern: "kvstore-0|(.+)-0" },
    isStore: true,
    statefulSets: { selector: "", suffix: "(?:-shard-[0-9]+)?" },
  },
  whitewater: {
    metric: "whitewater_is_leader",
    outage: "NoLeader",
    firstPod: { matchers: 'pod=~".+-0"', pattern: "whitewater-0|(.+)-0" },
    isStore: true,
    statefulSets: { selector: "", suffix: "" },
    resources: "disk|heap|memory",
  },
  blockchain: {
    metric: "blockchain_height",
    backedUpMetric: "blockchain_data_repairs_total",
    outage: "Down",
    firstPod: { matchers: 'pod=~"(.+-)?miner-0"', pattern: "(.+)-miner-0" },
  },
  mezo: {
    metric: "cometbft_consensus_latest_block_height",
    backedUpMetric: "mezo_data_repairs_total",
    outage: "Halted",
    firstPod: { matchers: 'pod=~".+-node-0-0"', pattern: "mezo-node-0-0|(.+)-node-0-0" },
    statefulSets: { selector: '{statefulset=~".+-node-[0-9]+"}', suffix: "-node-[0-9]+" },
  },
  mojave: {
    metric: "mojave_height",
    outage: "StandsStill",
    firstPod: { matchers: 'pod=~".+-sequencer-deployment-0"', pattern: "(?:mojave|(.+))-sequencer-deployment-0" },
    statefulSets: { selector: '{statefulset=~".+-sequencer-deployment"}', suffix: "-sequencer-deployment" },
  },
};

/** By the name with which a file asks for them. `operations` ends the group of backups, and adds the later groups. */
const PARTS = {
  absence: (row) => rules(row, absence),
  starvation: (row) => rules(row, starvation),
  integrity: (row) => rules(row, integrity) + rules(row, readers),
  operations: (row) => `${rules(row, backups)}
  ${row.isStore ? `- name: ${row.system}-standby\n    rules:${rules(row, standby)}` : ""}
  - name: ${row.system}-capacity
    interval: 2m
    rules:${rules(row, capacity)}
  # These need kube-state-metrics.
  - name: ${row.system}-rollouts
    rules:${rules(row, rollouts)}`,
};

const rules = (row, alertsOf) =>
  alertsOf(row)
    .filter(Boolean)
    .map((alert) => rule(row, alert))
    .join("");

/** `*name` refers to the first rule of the file. */
const rule = ({ system, installation }, { name, note = [], expr, severity, reason, summary, action, ...alert }) => `
${note.map((line) => `      # ${line}`).join("\n")}
      - alert: ${system[0].toUpperCase()}${system.slice(1)}${name}
        expr: ${expr.startsWith("\n") ? `|${expr.replaceAll("\n", "\n    ")}` : expr}
        ${alert.for ? `for: ${alert.for}` : ""}
        labels: { severity: ${severity}, installation: *name${reason ? `, reason: ${reason}` : ""} }
        annotations:
          summary: "{{ $labels.namespace }}/${installation}: ${summary}"
          action: "${action}"
          runbook: ${alert.runbook}`;

const MARKED_PART = new RegExp(`^( +# ${GENERATED}: (\\w+)\n).*?^(?= +# End of the generated part)`, "gms");

export function withSharedAlerts(system, text) {
  const installation = `{{ or $labels.installation \`${system}\` }}`;
  const coracle = (command) => `coracle ${command} ${system} -n {{ $labels.namespace }} --release ${installation}`;
  const row = { system, installation, coracle, backedUpMetric: SYSTEMS[system].metric, ...SYSTEMS[system] };
  return text.replace(MARKED_PART, (_, mark, part) => mark + compact(PARTS[part](row)));
}
