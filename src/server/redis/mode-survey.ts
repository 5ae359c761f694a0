/** Both sides of a survey: what this node says about itself, and what a core node makes of the responses. */
import type { Logger, NodeBudget } from '../../base/io/index.ts'
import type { Catalog } from '../../cluster/catalog/index.ts'
import type { NodeTable } from '../../cluster/nodes/index.ts'
import type { NodeRpc } from '../../cluster/rpc/index.ts'
import type { LazyReplica, RedisData } from '../../redis-leaderless/service/index.ts'
import type { QuorateNode } from '../../replication/groups/index.ts'
import {
  choosingFlagOf,
  decisionOf,
  encodeModeRecord,
  type ModeFlags,
  type ModeResponse,
  modeRecordName,
  obstacleOf,
} from '../redis-mode/index.ts'
import { askNodes, readRecord, recordMsMax, surveyMsMax } from './mode-calls.ts'

export interface SurveyOptions extends ModeFlags {
  readonly node: QuorateNode<unknown>
  readonly catalog: Catalog
  readonly nodes: Pick<NodeTable, 'list' | 'listMembers' | 'all' | 'get'>
  readonly rpc: NodeRpc
  readonly logger: Logger
  readonly budget?: NodeBudget | undefined
  /** The local replica of the always-writable database. */
  readonly replica: Pick<LazyReplica, 'opening' | 'open'>
  /** The memory of what earlier attempts have copied to this node. Undefined if it has no replica of the consistent databases. */
  copiedBytes(): number | undefined
}

/** The time limit of the first survey. It is short, because a new cluster serves that much later if a member hangs. */
const firstSurveyMsMax = 500

/** `isNew`: no earlier run has opened the replica. Errors: those of `LazyReplica.open`. */
export async function respondToSurvey(
  options: SurveyOptions,
  { isNew, isFenced }: { readonly isNew: boolean; readonly isFenced: boolean },
): Promise<ModeResponse> {
  const { redisMode: flag, node, catalog, replica, budget } = options
  // A new node without Redis clients may never need its replica.
  const data = await (isNew && readRecord(catalog).version === 0 ? replica.opening : replica.open())
  const isUnused =
    isFenced && (data === undefined || (data.store.data.isEmpty && data.store.acceptors.isEmpty))
  const [room, copiedBytes] = [budget?.spare?.(), options.copiedBytes()]
  return {
    flag,
    choice: await choiceOf(options, isUnused ? undefined : data),
    isUnused,
    hasJoined: node.hasJoined,
    isLoading: data?.isLoading() === true,
    dataBytes: data?.store.data.usedBytes ?? 0,
    spare:
      room === undefined || copiedBytes === undefined
        ? undefined
        : { ...room, memoryBytes: room.memoryBytes + copiedBytes },
  }
}

/** Returns why this node keeps the always-writable mode, if it does. `data` is undefined if the node has not served any. */
async function choiceOf(options: SurveyOptions, data: RedisData | undefined): Promise<string | undefined> {
  const flag = choosingFlagOf(options)
  if (flag !== undefined) return `runs with ${flag}`
  if (data === undefined) return undefined
  const self = options.nodes.get(options.node.group.nodeId)
  if (self?.role === 'data' && self.roles.length === 0) return 'is a data member'
  return (await data.fence.usesVersions()) ? 'has a versioned key' : undefined
}

/**
 * On a core node that has just read the record: commits what a survey decides, or else returns the obstacle to a conversion, if
 * there is one. Errors: those of `Catalog.commit`.
 */
export async function decideMode(
  options: SurveyOptions,
): Promise<'decided' | { readonly obstacle: string | undefined }> {
  const { catalog, nodes, logger } = options
  const { record, version: expected } = readRecord(catalog)
  // The first survey leaves out role processes, which have no always-writable data and may still be starting.
  const survey = await (expected === 0
    ? askNodes(options, nodes.listMembers().ids, 'survey', firstSurveyMsMax)
    : askNodes(options, nodes.list().ids, 'survey', surveyMsMax))
  const isOpen = record.mode === undefined && record.isConverting !== true
  const decision = isOpen ? decisionOf(expected === 0 ? undefined : record, survey) : undefined
  if (decision === undefined) return { obstacle: obstacleOf(record, survey) }
  if (readRecord(catalog).version !== expected) return 'decided'
  const change = { name: modeRecordName, value: encodeModeRecord(decision.record), expected }
  await catalog.commit([change], { timeoutMs: recordMsMax })
  const { mode = 'to be converted' } = decision.record
  logger.log(mode === 'consistent' ? 'debug' : 'info', 'redis-mode-recorded', { mode, cause: decision.cause })
  return 'decided'
}
