import { type Logger, sleep, type Time, type Timer } from '../../base/io/index.ts'
import { formatId, isQuorateError, type NodeId, noNode, QuorateError } from '../../base/util/index.ts'
import type { QuorateNode } from '../../replication/groups/index.ts'
import { type Catalog, idsOf, objectOf } from '../catalog/index.ts'
import type { Cluster } from '../nodes/index.ts'
import {
  type GroupRole,
  memberCount,
  type NewGroup,
  placeNewGroups,
  quietMsMax,
  type WantedGroups,
} from '../planner/index.ts'
import {
  binaryCodec,
  callNode,
  callWithRetries,
  encodeJson,
  type Method,
  type Route,
  rpcKinds,
  serve,
} from '../rpc/index.ts'
import { withGroupsOnAllVoters } from './all-voters-view.ts'
import { Controller } from './controller.ts'
import { abandon, cancelMove, configure, prepareRemoval, refusal, setDraining } from './operations.ts'
import {
  decodeReport,
  encodeReport,
  type NodeReport,
  type ReplicaReport,
  type SpareSpace,
} from './reports.ts'
import { type SettingChanges, settingChanges, settingsIn } from './settings.ts'
import { type Situation, situationOf } from './situation.ts'
import { type PlacementView, viewOf } from './view.ts'

export interface PlacementControlOptions
  extends Pick<
    Cluster,
    'rpc' | 'nodes' | 'liveness' | 'placements' | 'replicas' | 'allVoters' | 'directory'
  > {
  readonly node: Pick<
    QuorateNode<unknown>,
    'group' | 'lastingVoters' | 'transfers' | 'unreachableMs' | 'fail'
  >
  readonly catalog: Catalog
  readonly time: Time
  readonly logger: Logger
  /** Whether this node has joined without a vote, so that its group 0 is not the core. */
  readonly isOutsideCore: boolean
  /** The settings from this node's flags. `replicas` activates the planner; the others wait until it is active. */
  readonly flags: SettingChanges
  /** Whether this node listens for Kafka clients. Undefined until the node serves. */
  hasKafkaListener(): boolean | undefined
  spareSpace(): Promise<SpareSpace>
  /** The nodes that have a share of the always-writable Redis data, which moves by rules of its own. */
  slotHolders(): readonly NodeId[]
}

/** A request to the controller. It is sent as JSON, and so is the response. */
type Request =
  | { readonly kind: 'view' }
  | { readonly kind: 'configure'; readonly source: 'flags' | 'set'; readonly changes: SettingChanges }
  | { readonly kind: 'drain'; readonly id: string; readonly isDraining: boolean }
  | { readonly kind: 'remove' | 'abandon'; readonly id: string }
  | { readonly kind: 'cancel'; readonly group: number }

/** A controller, and the term in which it leads group 0. */
interface Asker {
  readonly id: NodeId
  readonly term: number
}

/** The controller asks a node for its report. A lost request is not repeated, because the next round asks again. */
const reportReplicas: Method<'node', Asker, NodeReport> = {
  kind: rpcKinds.replicaReport,
  target: 'node',
  idempotency: 'once',
  request: binaryCodec(
    (writer, { id, term }) => {
      writer.u64(id)
      writer.varint(term)
    },
    (reader) => ({ id: reader.u64(), term: reader.varint() }),
  ),
  response: { encode: encodeReport, decode: decodeReport },
}

const askController: Method<'controller', Request, object> = {
  kind: rpcKinds.controller,
  target: 'controller',
  idempotency: 'idempotent',
  request: { encode: encodeJson, decode: (bytes) => objectOf(bytes) as Request },
  response: { encode: encodeJson, decode: objectOf },
}

const roundMs = 1_000
const reportTimeoutMs = 3_000
/** The timeout of a request to the controller. A new controller needs up to five seconds to know which nodes are silent. */
const callTimeoutMs = 10_000
const viewTimeoutMs = 1_500
const retryMs = 100
const flagsRetryMs = 2_000

/**
 * The part of placement that runs on every node. It sends reports, passes requests to the controller, and runs the controller
 * while this node leads group 0.
 */
export class PlacementControl {
  readonly #options: PlacementControlOptions
  readonly #stopListening: () => void
  #own: { readonly term: number; readonly controller: Controller } | undefined
  /** The last node that asked for a report, with its term. */
  #asker: Asker = { id: noNode, term: 0 }
  #ticker: Timer | undefined
  #flagsTimer: Timer | undefined
  #flags: 'waiting' | 'due' | 'sent' = 'waiting'
  #isStopped = false

  constructor(options: PlacementControlOptions) {
    this.#options = options
    serve(options.rpc, reportReplicas, (asker) => this.#report(asker))
    serve(options.rpc, askController, (request) => this.#serve(request))
    options.replicas.isAbandoned = (id) => this.#controller()?.abandoned.has(id) === true
    this.#stopListening = options.placements.onChange(() => this.#follow())
    this.#follow()
  }

  /** Call it when the node has an up-to-date catalog. It then sends its flags to the controller. */
  start(): void {
    this.#flags = 'due'
    this.#follow()
  }

  stop(): void {
    this.#isStopped = true
    this.#stopListening()
    this.#ticker?.cancel()
    this.#flagsTimer?.cancel()
  }

  /** The copies that a group gets if it has no number of its own. */
  defaultCopies(role: GroupRole): number {
    const { placements, allVoters } = this.#options
    return placements.isActive ? this.#situation().copies[role].copies : allVoters.voters.length
  }

  /** Chooses voters and leaders. Default of `copies`: the cluster's, as far as there are nodes. Error `placement-refused`. */
  newGroups(
    wanted: Omit<WantedGroups, 'copies'> & { readonly copies?: number | undefined },
  ): readonly NewGroup[] {
    if (!this.#options.placements.isActive) return this.#options.allVoters.newGroups(wanted.count)
    const { nodes, groups, copies } = this.#situation()
    const able = nodes.filter(({ roles, isLeaving }) => roles.includes(wanted.role) && !isLeaving)
    const usual = Math.max(1, Math.min(copies[wanted.role].copies, memberCount(able)))
    const placed = placeNewGroups(nodes, groups, { ...wanted, copies: wanted.copies ?? usual })
    if (typeof placed === 'string') throw refusal(placed)
    return placed
  }

  /** Resolves when this node sees that the planner is active. Errors: those of `configure`. */
  async activate(): Promise<void> {
    const { placements, catalog } = this.#options
    if (placements.isActive) return
    await this.configure({})
    await catalog.confirm(callTimeoutMs)
  }

  /** Returns the view that this node has without asking. It has measurements only on the leader of group 0. */
  localView(): PlacementView {
    const controller = this.#controller()
    const view = this.#view(controller?.isReady === true ? controller : undefined)
    return view.isActive ? view : withGroupsOnAllVoters(view, this.#options)
  }

  /** Returns the controller's view. It never fails: without the controller, it returns what this node knows. */
  async view(): Promise<PlacementView> {
    if (!this.#options.placements.isActive) return this.localView()
    try {
      return (await this.#ask({ kind: 'view' }, viewTimeoutMs)) as unknown as PlacementView
    } catch (error) {
      if (!isQuorateError(error)) throw error
      return this.#view(undefined)
    }
  }

  /**
   * Changes settings, and activates the planner. Errors, also of the next methods: `placement-refused`, `invalid-argument`,
   * `outcome-unknown`.
   */
  async configure(changes: SettingChanges): Promise<void> {
    await this.#ask({ kind: 'configure', source: 'set', changes })
  }

  /** Begins or undoes a drain. The view shows its progress. */
  async drain(id: NodeId, isDraining: boolean): Promise<void> {
    await this.#ask({ kind: 'drain', id: formatId(id), isDraining })
  }

  /** Lets the next removal of a silent node pass even if groups lose their majority or their last copy. */
  async abandon(id: NodeId): Promise<void> {
    await this.#ask({ kind: 'abandon', id: formatId(id) })
  }

  /** Moves a group back to the voters that it has. */
  async cancel(group: number): Promise<void> {
    await this.#ask({ kind: 'cancel', group })
  }

  /**
   * Resolves when the node may be removed. If its drain takes longer than `timeoutMs`, the error is `placement-refused`, and the
   * drain goes on. The result is a check for `NodeTable.remove`, which throws the same error if the node has got a replica since.
   */
  async beforeRemoval(id: NodeId, timeoutMs: number): Promise<() => void> {
    const checked = new Set(await this.#awaitDrain(id, timeoutMs))
    return () => {
      const added = this.#groupsOfMember(id).find((group) => !checked.has(group))
      if (added !== undefined)
        throw refusal(`the member has just got a replica of group ${added}: remove it again, which drains it`)
    }
  }

  /** Resolves with the groups that can do without their replica on the node. */
  async #awaitDrain(id: NodeId, timeoutMs: number): Promise<readonly number[]> {
    const { placements, time } = this.#options
    const endMs = time.monotonicMs() + timeoutMs
    while (placements.isActive) {
      const known = this.#groupsOfMember(id)
      const { replicas, checked } = await this.#ask({ kind: 'remove', id: formatId(id) })
      // An older controller names no groups.
      if (replicas === 0) return Array.isArray(checked) ? checked : known
      if (time.monotonicMs() + roundMs / 2 > endMs)
        throw refusal(
          `the member is being drained, and has ${replicas} replicas left: "quorate members remove" waits for that`,
        )
      await sleep(time, roundMs / 2)
    }
    return []
  }

  #groupsOfMember(id: NodeId): readonly number[] {
    const { placements, nodes } = this.#options
    return placements.groupsOn(...nodes.processesOf(id))
  }

  #follow(): void {
    const { placements, catalog, node, flags, isOutsideCore } = this.#options
    if (this.#flags === 'due' && (placements.isActive || flags.replicas !== undefined)) {
      this.#flags = 'sent'
      if (Object.keys(flags).length > 0 && settingChanges(catalog, 'flags', flags).length > 0)
        this.#sendFlags('')
    }
    if (!placements.isActive) {
      // A planner that was borrowed for an upgrade takes the stored flags with it.
      if (this.#flags === 'sent' && flags.replicas === undefined) this.#flags = 'due'
      return
    }
    node.transfers.bytesPerSecond = settingsIn(catalog).moveRate || Number.POSITIVE_INFINITY
    if (this.#ticker === undefined && !isOutsideCore) this.#schedule(0)
  }

  /**
   * Sends this node's flags until the controller has stored them. A refusal can be temporary, as when more nodes must join first.
   */
  #sendFlags(lastCause: string): void {
    const { flags, time, logger, node } = this.#options
    this.#ask({ kind: 'configure', source: 'flags', changes: flags }).catch((error: unknown) => {
      if (!isQuorateError(error)) return node.fail(error)
      if (this.#isStopped) return
      if (error.message !== lastCause) logger.log('warn', 'placement-flags-waiting', { cause: error.message })
      this.#flagsTimer = time.startTimer(flagsRetryMs, () => this.#sendFlags(error.message))
    })
  }

  #schedule(delayMs: number): void {
    const { time, node } = this.#options
    if (this.#isStopped) return
    this.#ticker = time.startTimer(delayMs, () => {
      const nextMs = time.monotonicMs() + roundMs
      const controller = this.#controller()
      const round = controller?.round(() => this.#controller() === controller) ?? Promise.resolve()
      round.then(
        () => this.#schedule(Math.max(retryMs, nextMs - time.monotonicMs())),
        (error: unknown) => node.fail(error),
      )
    })
  }

  /** Returns the controller of this term. Undefined unless this node leads the core, and the planner is active. */
  #controller(): Controller | undefined {
    const { node, placements, rpc } = this.#options
    const { term, nodeId } = node.group
    if (!this.#leads() || !placements.isActive) this.#own = undefined
    else if (this.#own?.term !== term) {
      const askForReport = (id: NodeId): Promise<NodeReport> =>
        callNode(rpc, id, reportReplicas, { id: nodeId, term }, reportTimeoutMs)
      this.#own = { term, controller: new Controller({ ...this.#options, askForReport }) }
    }
    return this.#own?.controller
  }

  #leads(): boolean {
    return !this.#isStopped && !this.#options.isOutsideCore && this.#options.node.group.isSettledLeader
  }

  /** Returns the report for the controller. A node that does not serve yet refuses, and so counts as silent. */
  async #report(asker: Asker): Promise<NodeReport> {
    const { replicas, spareSpace } = this.#options
    // A removed controller is replaced whatever its term, because after a forced new cluster the terms may be lower.
    if (asker.term >= this.#asker.term || this.#options.nodes.get(this.#asker.id) === undefined)
      this.#asker = asker
    const hasKafkaListener = this.#options.hasKafkaListener()
    if (hasKafkaListener === undefined || this.#isStopped)
      throw new QuorateError('no-leader', 'this node does not serve')
    const space = await spareSpace()
    const splittable = new Set(
      [...replicas.named].flatMap(({ kind, named }) => (kind.splitter ? [named.number] : [])),
    )
    const reports = [...replicas.all].map((replica): ReplicaReport => {
      const { number, group } = replica
      const { bytes, operations, units, dutyPercent = 0 } = replica.measure()
      const led = {
        ...group.replicas,
        term: group.term,
        operations,
        dutyPercent,
        units: splittable.has(number) ? units : 1,
      }
      return {
        number,
        bytes,
        copiedBytes: group.replicas.copiedBytes ?? 0,
        led: group.isSettledLeader ? led : undefined,
      }
    })
    return { ...space, hasKafkaListener, replicas: reports }
  }

  /** Resolves with the response of the controller. Errors: those of `#serve`, `outcome-unknown`. */
  async #ask(request: Request, timeoutMs = callTimeoutMs): Promise<Readonly<Record<string, unknown>>> {
    const { rpc, time, node, isOutsideCore } = this.#options
    const route: Route<'controller'> = {
      target: 'controller',
      name: 'the leader of the voters',
      time,
      retryMs,
      attemptMs: callTimeoutMs / 2,
      send: (bytes, options) =>
        rpc.call(isOutsideCore ? this.#asker.id : node.group.leader, bytes, { ...options, isSentOnce: true }),
      isStopped: () => this.#isStopped,
    }
    try {
      return { ...(await callWithRetries(route, askController, request, { timeoutMs })) }
    } catch (error) {
      // A request can take several commits, so a controller that refuses it may have done a part.
      if (!isQuorateError(error, 'leader-wait-timeout', 'overloaded', 'stopped')) throw error
      throw new QuorateError('outcome-unknown', error.message)
    }
  }

  async #serve(request: Request): Promise<object> {
    const options = this.#options
    const controller = this.#controller()
    if (!this.#leads() || controller?.isReady === false)
      throw new QuorateError('not-leader', 'this node does not plan')
    if (request.kind === 'view') return this.#view(controller)
    if (request.kind === 'configure') {
      await configure(
        options,
        this.#situation(),
        request.source === 'flags' ? 'flags' : 'set',
        Object(request.changes),
      )
      return {}
    }
    if (controller === undefined)
      throw refusal('every voter holds every group until a data node joins, or the number of replicas is set')
    const [id = noNode] = 'id' in request ? idsOf([request.id]) : []
    if (request.kind === 'remove') return await prepareRemoval(options, controller, id)
    if (request.kind === 'drain') await setDraining(options, controller, id, request.isDraining === true)
    else if (request.kind === 'abandon') abandon(controller, id)
    else if (request.kind === 'cancel') await cancelMove(options, controller, Number(request.group))
    else throw new QuorateError('unimplemented', 'the leader of the voters does not know this request')
    return {}
  }

  #view(controller: Controller | undefined): PlacementView {
    const { placements, directory } = this.#options
    return viewOf(controller?.situation() ?? this.#localSituation(this.#unreachable()), {
      isActive: placements.isActive,
      observations: controller?.observations,
      slotHolders: this.#options.slotHolders(),
      waiting: controller?.waiting ?? [],
      isVoter: (id) => this.#options.nodes.get(id)?.role === 'voter',
      leaderOf: (group) => directory.locate(group).leader,
      reasonOf: (group) => placements.get(group)?.reason ?? '',
    })
  }

  #situation(): Situation {
    const controller = this.#controller()
    return controller?.isReady === true ? controller.situation() : this.#localSituation()
  }

  /**
   * Returns the nodes that this one cannot reach. Unlike `Liveness.offline`, it does so even if they are the majority, because
   * the operator needs to see that.
   */
  #unreachable(): ReadonlySet<NodeId> {
    const { nodes, node } = this.#options
    return new Set(nodes.listed.filter((id) => node.unreachableMs(id) > quietMsMax))
  }

  /** Returns the situation without reports. A node then counts as silent if this one has no connection to it. */
  #localSituation(offline = this.#options.liveness.offline(this.#options.nodes.listed)): Situation {
    const { nodes, node, isOutsideCore } = this.#options
    const lasting = isOutsideCore ? undefined : node.lastingVoters
    return situationOf(this.#options, {
      silentMs: (id) => (offline.has(id) ? quietMsMax + 1 : 0),
      isLeaving: (id) => nodes.get(id)?.role === 'voter' && lasting?.includes(id) === false,
    })
  }
}
