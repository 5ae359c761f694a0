import { type Logger, sleep, type Time } from '../../base/io/index.ts'
import {
  compareBytes,
  formatId,
  isQuorateError,
  QuorateError,
  utf8Decode,
  utf8Encode,
} from '../../base/util/index.ts'
import { accessName, rolePrefix, userPrefix } from '../auth/index.ts'
import type { CatalogChange } from '../catalog/index.ts'
import { type NodeRpc, rpcKinds } from '../rpc/index.ts'
import type { Applied, ConsistentCore } from '../../etcd/mvcc/index.ts'
import { catalogOf } from '../../etcd/server/index.ts'
import { placementName } from '../../redis-leaderless/rebalance/index.ts'
import type { QuorateNode } from '../../replication/groups/index.ts'
import type { ClusterMembers } from './node-table.ts'
import { coreMembersName, encodeCoreMembers, isBefore, placeOfCoreMembers } from './core-members.ts'
import {
  arrayOf,
  type DataMember,
  dataMembersName,
  decodeDataMembers,
  idsOf,
  objectOf,
  textsOf,
} from './data-members.ts'

/**
 * Data members have no copy of group 0. They ask its members for the few entries of the catalog that they need: who belongs to
 * the cluster, who keeps which data, and who may log in. They keep them in a catalog of their own, so that they can start
 * while nobody else runs.
 *
 * Format: docs/internals/formats/cluster-copy.md.
 */

const questionHead = Uint8Array.of(1, rpcKinds.clusterCopy)
const pollMs = 1_000
const answerMsMax = 2_000
/** How long a start waits for news of the cluster, if this member has been there before. */
const newsMsMax = 3_000
/** After this time without a copy, all known members of group 0 may have been replaced. */
const lostMs = 5_000
const firstCopyMsMax = 30_000
/** One command can change so many entries. */
const changesMax = 1_000
const changeTimeoutMs = 5_000

type Node = Pick<
  QuorateNode<Applied>,
  'group' | 'memberIds' | 'outside' | 'reportedPeers' | 'seekMembers' | 'fail'
>

interface CopyOptions {
  readonly node: Node
  readonly core: Pick<ConsistentCore, 'catalog' | 'appliedIndex' | 'appliedTerm'>
}

interface AnswerOptions extends CopyOptions {
  readonly members: ClusterMembers
  readonly rpc: NodeRpc
  readonly logger: Logger
  /** A random number of this process. */
  readonly run: number
}

/** On a member of group 0: answers data members. */
export function answerCopies(options: AnswerOptions): void {
  const { node, core, rpc, run } = options
  let [count, list] = [0, node.memberIds]
  core.catalog.onChange((names) => {
    if (names === undefined || [...names].some(isCopied)) count++
  })
  rpc.handle(rpcKinds.clusterCopy, async (question) => {
    const { known, ...asking } = objectOf(question.subarray(questionHead.length))
    updateMember(options, asking)
    if (list !== node.memberIds) count++
    list = node.memberIds
    const tag = `${run}-${count}`
    if (known === tag) return utf8Encode(JSON.stringify({ tag }))
    const reachable = node.group.members().map(({ id, peerUrls }) => ({ id, peerUrls }))
    const place = { term: core.appliedTerm, index: core.appliedIndex }
    const own = [coreMembersName, utf8Decode(encodeCoreMembers({ ...list, members: reachable }, place))]
    const copied = core.catalog.entries('').filter(({ name }) => isCopied(name))
    const entries = [own, ...copied.map(({ name, value }) => [name, utf8Decode(value)])]
    return utf8Encode(JSON.stringify({ tag, entries }))
  })
}

/** All of them are JSON. */
function isCopied(name: string): boolean {
  return (
    [accessName, dataMembersName, placementName].includes(name) ||
    [userPrefix, rolePrefix].some((prefix) => name.startsWith(prefix))
  )
}

/** A data member can start with another name or address. */
function updateMember(
  { members, logger }: Pick<AnswerOptions, 'members' | 'logger'>,
  asking: Readonly<Record<string, unknown>>,
): void {
  const [id] = idsOf([asking.id])
  const known = members.dataMembers.find((member) => member.id === id)
  const [name, peerUrls] = [String(asking.name), textsOf(asking.peerUrls)]
  if (known === undefined || (known.name === name && known.peerUrls.join() === peerUrls.join())) return
  members.takeIn({ id: known.id, name, peerUrls, isChecked: false }).catch((error: unknown) => {
    if (!isQuorateError(error)) throw error
    logger.log('warn', 'data-member-not-updated', { member: known.id, cause: error.message })
  })
}

/** On a data member: keeps the copy up to date. */
export class ClusterFollower {
  readonly #options: FollowerOptions
  readonly #isCopied = Promise.withResolvers<void>()
  #tag = ''
  /** When the copy was last found to be up to date, or the start. */
  #copiedMs: number
  #isStopped = false

  constructor(options: FollowerOptions) {
    this.#options = options
    this.#isCopied.promise.catch(() => undefined)
    this.#copiedMs = options.time.monotonicMs()
    void this.#run()
    void this.#seekWhileLost()
  }

  /**
   * Resolves when this member knows what the cluster knows now, or after some seconds if it has an older copy.
   * Errors: `no-leader`, `stopped`.
   */
  async ready(): Promise<void> {
    const { time, core } = this.#options
    const hasCopy = core.catalog.get(coreMembersName) !== undefined
    const timer = time.startTimer(hasCopy ? newsMsMax : firstCopyMsMax, () => {
      if (hasCopy) this.#isCopied.resolve()
      else
        this.#isCopied.reject(
          new QuorateError('no-leader', 'no member of the cluster has told this one who belongs to it'),
        )
    })
    await this.#isCopied.promise.finally(() => timer.cancel())
  }

  stop(): void {
    this.#isStopped = true
    this.#isCopied.reject(new QuorateError('stopped', 'this member has stopped'))
  }

  async #run(): Promise<void> {
    const { node, time, logger } = this.#options
    for (let turn = 0; !this.#isStopped; ) {
      const core = node.outside.members.filter(({ isInCore }) => isInCore).map(({ id }) => id)
      // Data members among the reported peers refuse the question.
      const sources = this.#isLost ? [...core, ...node.reportedPeers] : core
      const asked = sources[turn % sources.length]
      try {
        if (asked !== undefined && (await this.#copyFrom(asked))) {
          this.#copiedMs = time.monotonicMs()
          this.#isCopied.resolve()
        } else turn++
      } catch (error) {
        if (!isQuorateError(error)) throw error
        if (error.code === 'stopped') {
          this.#isCopied.reject(error)
          return
        }
        logger.log('debug', 'cluster-not-copied', { cause: error.message })
        turn++
      }
      await sleep(time, this.#tag === '' ? pollMs / 10 : pollMs)
    }
  }

  get #isLost(): boolean {
    return this.#options.time.monotonicMs() - this.#copiedMs >= lostMs
  }

  /** Runs beside `#run`, so that an address without an answer does not delay the questions to known members. */
  async #seekWhileLost(): Promise<void> {
    const { node, time } = this.#options
    while (!this.#isStopped) {
      if (this.#isLost) await node.seekMembers()
      await sleep(time, pollMs)
    }
  }

  /** Returns false if that member knows less than this one. */
  async #copyFrom(member: bigint): Promise<boolean> {
    const { node, core, self } = this.#options
    const { id, name, peerUrls } = self
    const question = utf8Encode(JSON.stringify({ known: this.#tag, id: formatId(id), name, peerUrls }))
    const bytes = new Uint8Array(questionHead.length + question.length)
    bytes.set(questionHead)
    bytes.set(question, questionHead.length)
    const answer = objectOf(await node.group.askReplica(member, bytes, { timeoutMs: answerMsMax }))
    if (answer.tag === this.#tag) return true
    const entries = new Map(
      arrayOf(answer.entries).map((entry) => {
        const [entryName, text] = textsOf(entry)
        return [entryName ?? '', utf8Encode(text ?? '')]
      }),
    )
    const { members, removed } = decodeDataMembers(entries.get(dataMembersName))
    if (removed.includes(id)) {
      const text = 'this member was removed from the cluster. You can delete its data.'
      node.fail(new QuorateError('member-not-found', text))
      return false
    }
    const place = placeOfCoreMembers(entries.get(coreMembersName))
    const own = core.catalog.get(coreMembersName)
    if (isBefore(place, placeOfCoreMembers(own?.value))) return false
    if (members.every((other) => other.id !== id)) {
      // Each copy that was kept names this member. Before the first one, the other member may only be behind.
      if (own !== undefined) node.fail(forgottenError())
      return false
    }
    await this.#keep(entries)
    this.#tag = String(answer.tag)
    return true
  }

  async #keep(entries: ReadonlyMap<string, Uint8Array>): Promise<void> {
    const { node, core } = this.#options
    const gone = core.catalog.entries('').filter(({ name }) => isCopied(name) && !entries.has(name))
    const changed = [...entries].filter(([name, value]) => {
      const before = core.catalog.get(name)?.value
      return before === undefined || compareBytes(before, value) !== 0
    })
    const changes: CatalogChange[] = [
      ...gone.map(({ name }) => ({ name, value: undefined, expected: undefined })),
      ...changed.map(([name, value]) => ({ name, value, expected: undefined })),
    ]
    // The place goes last: after a crash before it, this copy counts as incomplete.
    changes.sort(
      (one, other) => Number(one.name === coreMembersName) - Number(other.name === coreMembersName),
    )
    for (let i = 0; i < changes.length; i += changesMax) {
      await catalogOf(node.group, core, this.#options.time).commit(changes.slice(i, i + changesMax), {
        timeoutMs: changeTimeoutMs,
      })
    }
  }
}

/** The survivor of a forced cluster had not heard that this member joined. Nobody would take the writes of its clients. */
function forgottenError(): QuorateError {
  const text =
    'the cluster does not know this member any more: --force-new-cluster was used on a member that had not heard of it. ' +
    'Add it again with an empty data directory.'
  return new QuorateError('member-not-found', text)
}

interface FollowerOptions extends CopyOptions {
  readonly time: Time
  readonly logger: Logger
  readonly self: DataMember
}
