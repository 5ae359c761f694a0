import type { Alarm } from '../../etcd/server/index.ts'
import type { Condition, ProbedMember } from '../wiring/index.ts'

type Check = (member: ProbedMember, condition: Condition) => string | undefined | Promise<string | undefined>
export type ProbeType = 'livez' | 'readyz'

/**
 * The checks behind /livez and /readyz. Names and messages equal those of etcd 3.6 (server/etcdserver/api/etcdhttp/health.go).
 */
const checks: Readonly<Record<ProbeType, Readonly<Record<string, Check>>>> = {
  livez: {
    // Always succeeds: a response proves that the process is alive. Supervisors restart a process that fails /livez. While the
    // state is being replaced, reads fail, but a restart would only begin the replacement again.
    serializable_read: () => undefined,
  },
  readyz: {
    data_corruption: (_, { alarms }) => (alarms.includes('corrupt') ? 'alarm activated: CORRUPT' : undefined),
    serializable_read: (member) => member.checkSerializableRead(),
    linearizable_read: (member) => member.checkLinearizableRead(),
    non_learner: (_, { isLearner }) => (isLearner ? 'not supported for learner' : undefined),
    // etcd has no such check: there a full disk stops the writes of all members.
    disk: (_, { diskProblem }) => diskProblem,
    redis_data: (member) => member.checkRedisData?.(),
    // Only a data node runs it. It stays useful for Kafka and Redis clients while its reads of keys fail.
    peers: (member) => member.dataNode?.checkPeers(),
    // Only a member with role processes runs it.
    processes: (member) => member.processes?.check(),
  },
}

interface CheckCounts {
  readonly type: ProbeType
  readonly name: string
  success: number
  error: number
  /** The latest result. */
  isOk: boolean
}

/** Counts the results of /health and of each check. */
export class ProbeCounts {
  readonly health: { success: number; failure: number } = { success: 0, failure: 0 }
  readonly checks: Map<string, CheckCounts> = new Map()

  note(type: ProbeType, name: string, isOk: boolean): void {
    const key = `${type}/${name}`
    const count = this.checks.get(key) ?? { type, name, success: 0, error: 0, isOk }
    this.checks.set(key, count)
    count[isOk ? 'success' : 'error']++
    count.isOk = isOk
  }
}

export function hasCheck(type: ProbeType, name: string): boolean {
  return Object.hasOwn(checks[type], name)
}

/**
 * Returns the names of the checks that a query selects, or an error message. Excluding an unknown check is allowed, as in etcd:
 * an older member may not have a newer check.
 */
export function chosenChecks(type: ProbeType, query: URLSearchParams): readonly string[] | string {
  const all = Object.keys(checks[type])
  const excluded = query.getAll('exclude')
  const allowed = query.getAll('allowlist').filter((name) => name !== '')
  if (allowed.length === 0) return all.filter((name) => !excluded.includes(name))
  if (excluded.length > 0) return 'allowlist and exclude cannot be combined'
  const unknown = allowed.filter((name) => !all.includes(name))
  if (unknown.length > 0) return `no such check: ${unknown.join(', ')}; the checks are ${all.join(', ')}`
  return all.filter((name) => allowed.includes(name))
}

/** Runs the checks in parallel. `text` has one line for each. */
export async function runChecks(
  member: ProbedMember,
  type: ProbeType,
  chosen: readonly string[],
  counts: ProbeCounts,
): Promise<{ isOk: boolean; text: string }> {
  const condition = member.condition()
  const absent = [member.dataNode ? '' : 'peers', member.processes ? '' : 'processes']
  const names = chosen.filter((name) => !absent.includes(name))
  const failures = await Promise.all(names.map((name) => checks[type][name]?.(member, condition)))
  const lines = names.map((name, at) => {
    const failure = failures[at]
    counts.note(type, name, failure === undefined)
    return failure === undefined ? `[+]${name} ok\n` : `[-]${name} failed: ${failure}\n`
  })
  return { isOk: failures.every((failure) => failure === undefined), text: lines.join('') }
}

const alarmNames = { noSpace: 'NOSPACE', corrupt: 'CORRUPT' } as const satisfies Record<Alarm['kind'], string>

/**
 * Returns why a member is unhealthy, or an empty string if it is healthy. Checks alarms first, then the leader, then a read, then
 * the role processes. With `serializable=true` only alarms count, because the check of /livez always succeeds.
 */
export async function unhealthyReason(member: ProbedMember, query: URLSearchParams): Promise<string> {
  const { alarms, hasLeader } = member.condition()
  const excluded = query.getAll('exclude')
  const alarm = alarms.map((kind) => alarmNames[kind]).find((name) => !excluded.includes(name))
  if (alarm !== undefined) return `ALARM ${alarm}`
  if (!excluded.includes('NOSPACE') && (await member.dataNode?.isCoreFull())) return 'ALARM NOSPACE'
  if (query.get('serializable') === 'true') return ''
  if (!hasLeader) return 'RAFT NO LEADER'
  const failure = await member.checkLinearizableRead()
  if (failure !== undefined) return `RANGE ERROR:${failure}`
  const problem = excluded.includes('PROCESSES') ? undefined : await member.processes?.check()
  return problem === undefined ? '' : `PROCESSES ERROR:${problem}`
}
