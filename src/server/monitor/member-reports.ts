import type { Time } from '../../base/io/index.ts'
import {
  formatId,
  isQuorateError,
  type JsonShape,
  type NodeId,
  parseShaped,
  utf8Decode,
} from '../../base/util/index.ts'
import {
  callNode,
  emptyCodec,
  encodeJson,
  type Method,
  type NodeRpc,
  rpcKinds,
  serve,
} from '../../cluster/rpc/index.ts'
import type { Group, Member } from '../../replication/groups/index.ts'
import { isBackupOverdue, type NodeFacts } from '../checkup/index.ts'
import type { ClusterReport, MemberReport, ReportedMember } from '../console/index.ts'
import type { ServerMonitor } from './monitor.ts'
import type { Volume } from './volume.ts'

type KnownMember = Omit<Member, 'promoteWhenReady'>

export interface MemberReportsOptions {
  readonly group: Pick<Group<unknown>, 'nodeId' | 'clusterId'> & { members(): readonly KnownMember[] }
  readonly rpc: Pick<NodeRpc, 'call' | 'handle'>
  readonly monitor: Pick<ServerMonitor, 'status' | 'keyCount'>
  readonly time: Pick<Time, 'monotonicMs'>
  readonly volume: Pick<Volume, 'read'>
  backup?(): NodeFacts['backup']
}

const reportMember: Method<'node', void, MemberReport> = {
  kind: rpcKinds.report,
  target: 'node',
  idempotency: 'safe',
  request: emptyCodec,
  response: { encode: encodeJson, decode: decodeReport },
}

/** A member without a response by then is shown as unreachable. */
const responseMsMax = 900
/** For this long, all open consoles share one report. */
const shareMs = 500

const reportShape: JsonShape = {
  role: 'string',
  term: 'number',
  leader: 'string',
  lastIndex: 'number',
  durableIndex: 'number',
  commitIndex: 'number',
  appliedIndex: 'number',
  revision: 'number',
  'keys?': 'number',
  leases: 'number',
  watchers: 'number',
  store: { used: 'number', total: 'number', quota: 'number' },
  'disk?': { free: 'number', total: 'number' },
  logWrites: { count: 'number', sumMs: 'number' },
  problems: ['string'],
  alarms: ['string'],
  'backup?': { 'ageSeconds?': 'number' },
}

/** The status of all members, for the web console. The RPCs are sent only while a console is open. */
export class MemberReports {
  readonly #options: MemberReportsOptions
  #latest: { readonly startedMs: number; readonly report: Promise<ClusterReport> } | undefined

  constructor(options: MemberReportsOptions) {
    this.#options = options
    serve(options.rpc, reportMember, () => this.#own())
  }

  read(): Promise<ClusterReport> {
    const nowMs = this.#options.time.monotonicMs()
    if (this.#latest === undefined || nowMs - this.#latest.startedMs > shareMs) {
      this.#latest = { startedMs: nowMs, report: this.#readAll() }
    }
    return this.#latest.report
  }

  async #readAll(): Promise<ClusterReport> {
    const { group } = this.#options
    return {
      clusterId: formatId(group.clusterId),
      memberId: formatId(group.nodeId),
      members: await Promise.all(group.members().map((member) => this.#describe(member))),
    }
  }

  async #describe({ id, name, peerUrls, clientUrls, isLearner }: KnownMember): Promise<ReportedMember> {
    const known = { id: formatId(id), name, peerUrls, clientUrls, isLearner }
    try {
      return { ...known, report: id === this.#options.group.nodeId ? await this.#own() : await this.#ask(id) }
    } catch (error) {
      if (!isQuorateError(error)) throw error
      const isSilent = isQuorateError(
        error,
        'no-leader',
        'timeout',
        'overloaded',
        'leader-changed',
        'stopped',
      )
      return { ...known, silence: isSilent ? 'unreachable' : 'starting' }
    }
  }

  #ask(id: NodeId): Promise<MemberReport> {
    return callNode(this.#options.rpc, id, reportMember, undefined, responseMsMax)
  }

  async #own(): Promise<MemberReport> {
    const { monitor, group } = this.#options
    const { group: raft, core, store, log, alarms, loopLagMs, memory, uptimeSeconds } = monitor.status()
    const keys = monitor.keyCount()
    const backup = this.#options.backup?.()
    const volume = await this.#options.volume.read(responseMsMax / 2)
    return {
      role: raft.role,
      term: raft.term,
      leader: formatId(raft.leader),
      lastIndex: raft.lastIndex,
      durableIndex: raft.durableIndex,
      commitIndex: raft.commitIndex,
      appliedIndex: raft.appliedIndex,
      revision: core.revision,
      ...(keys !== undefined && { keys }),
      leases: core.leases,
      watchers: core.watchers,
      store,
      ...(volume && { disk: { free: volume.freeBytes, total: volume.totalBytes } }),
      logWrites: { count: log.durableWrites, sumMs: log.writeTimes.sumMs },
      loopLagMs: loopLagMs.max,
      memoryBytes: memory.residentBytes,
      uptimeSeconds,
      problems: raft.problems,
      alarms: alarms.filter(({ memberId }) => memberId === group.nodeId).map(({ kind }) => kind),
      // The cause of a failure is left out, because it names the store, and this report is public.
      ...(backup && {
        backup: {
          ...(backup.hasBackup && { ageSeconds: Math.floor(backup.ageMs / 1_000) }),
          isOverdue: isBackupOverdue(backup),
          isFailing: backup.problem !== undefined,
        },
      }),
    }
  }
}

/** Error: `frame-malformed`. */
export function decodeReport(response: Uint8Array): MemberReport {
  return parseShaped(utf8Decode(response), reportShape, 'report')
}
