// What an operator sees: the probes, the alerts of a real Prometheus, and the findings of `quorate doctor`.
import { diagnose } from '../../src/cli/inspect/doctor.ts'
import { KeyArguments } from '../../src/cli/shared/key-arguments.ts'
import type { Prometheus } from '../support/prometheus.ts'
import { type Name, names, type Site } from './site.ts'
import type { Row } from './table.ts'

interface Signal {
  readonly name: string
  readonly text: string
}

export interface Signals {
  /** The status by node and path, such as `n1/readyz`. 0: no response. */
  readonly probes: ReadonlyMap<string, number>
  /** Also those that are pending. */
  readonly alerts: readonly Signal[]
  readonly findings: readonly Signal[]
}

const probeMsMax = 5_000
/** A busy machine causes these, so they count only with the text that a row expects. */
const ofSlowMachines = ['ShortOfCpu', 'DiskSlow', 'DiskFillsUp', 'slow-disk']

export async function observe(site: Site, prometheus: Prometheus, rows: readonly Row[]): Promise<Signals> {
  const probed = [
    ...names.flatMap((name) => ['/readyz', '/health'].map((path) => [name, path] as const)),
    ...rows.flatMap(({ probe }) => (probe === undefined ? [] : [probe])),
  ]
  const [probes, alerts, findings] = await Promise.all([
    Promise.all(probed.map(async ([name, path]) => [name + path, await statusOf(site, name, path)] as const)),
    prometheus.alerts(),
    diagnose(new KeyArguments(site.clientFlags, {})).then(
      (report) => report.findings,
      (error: unknown) => [{ check: 'doctor-failed', nodes: [], problem: String(error), remedy: '' }],
    ),
  ])
  const withNames = (text: string): string =>
    names.reduce((named, name) => named.replaceAll(site.metricsAddress(name), name), text)
  return {
    probes: new Map(probes),
    alerts: alerts.map(({ name, summary }) => ({
      name: name.replace('Quorate', ''),
      text: withNames(summary),
    })),
    findings: findings.map(({ check, nodes, problem, remedy }) => ({
      name: check,
      text: `${nodes}: ${problem} ${remedy}`,
    })),
  }
}

/** The signals of the row that are not shown. `round` has the rows that fail at the same time. */
export function missingFor(row: Row, round: readonly Row[], signals: Signals): string[] {
  const missing = (expected: Row['alerts'], shown: readonly Signal[]): string[] =>
    Object.keys(expected).filter((name) => !shown.some((each) => each.name === name && isIn(expected, each)))
  return [
    ...wrongProbes(row, round, signals),
    ...missing(row.alerts, signals.alerts),
    ...missing(row.findings, signals.findings),
  ]
}

/** All that is not green before or after these rows. */
export function notGreen(round: readonly Row[], { probes, alerts, findings }: Signals): Signal[] {
  const counts = (signal: Signal): boolean =>
    !ofSlowMachines.includes(signal.name) ||
    round.some((row) => isIn(row.alerts, signal) || isIn(row.findings, signal))
  const failing = [...probes].flatMap(([name, status]) =>
    status === 200 ? [] : [{ name, text: `${status}` }],
  )
  return [...failing, ...alerts, ...findings].filter(counts)
}

function wrongProbes({ probe }: Row, round: readonly Row[], { probes }: Signals): string[] {
  if (probe !== undefined) {
    const [name, path] = probe
    return probes.get(name + path) === (path === '/livez' ? 0 : 503) ? [] : [`a failure of ${name}${path}`]
  }
  const unharmed = names.filter((name) => round.every((other) => other.probe?.[0] !== name))
  return unharmed.flatMap((name) => (probes.get(`${name}/readyz`) === 200 ? [] : [`a ready ${name}`]))
}

function isIn(expected: Row['alerts'], { name, text }: Signal): boolean {
  return expected[name]?.test(text) === true
}

async function statusOf(site: Site, name: Name, path: string): Promise<number> {
  try {
    const signal = AbortSignal.timeout(probeMsMax)
    const response = await fetch(`http://${site.metricsAddress(name)}${path}`, { signal })
    await response.text()
    return response.status
  } catch {
    return 0
  }
}
