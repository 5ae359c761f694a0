import { sleep, type Time } from '../../../base/io/index.ts'
import { isQuorateError, QuorateError, utf8Decode, utf8Encode } from '../../../base/util/index.ts'
import type { GroupCalls } from '../../../cluster/placement/index.ts'
import { binaryCodec, groupCallTags, jsonCodec, type Method, rpcKinds } from '../../../cluster/rpc/index.ts'
import {
  decodeEventCommand,
  type EventCommand,
  type EventResult,
  encodeEventCommand,
  type PartitionName,
} from '../../state/index.ts'
import type { PartitionGroup } from './partition-group.ts'

/** A replica of a partition group on this node, without its files. */
export type Replica = Pick<
  PartitionGroup,
  | 'number'
  | 'log'
  | 'term'
  | 'isReady'
  | 'requireReady'
  | 'confirm'
  | 'catchUp'
  | 'propose'
  | 'waitApplied'
  | 'partition'
>

export interface GroupAccessOptions {
  readonly time: Time
  readonly calls: Pick<GroupCalls, 'call' | 'serve'>
  local(number: number): Replica | undefined
  /** Whether this node keeps its replicas for good, because every group is on all voters. */
  keepsReplicas(): boolean
  /** Returns the number of the group that holds a partition, or undefined if this node knows no such topic. */
  groupOf(partition: PartitionName): number | undefined
}

/** The handler of a call. Requests and responses travel as JSON. It must be idempotent. */
type Run<Request, Response> = (
  replica: Replica,
  request: Request,
  timeoutMs: number,
) => Response | Promise<Response>

/** The replica on which a handler may run without a call. With `readable`, the handler must catch up, or bear a lag. */
type Needs = 'led' | 'readable'

/**
 * Makes a call to the group `number`. Errors: those of `GroupCalls.call` and of the handler; `not-leader` if a split has given
 * away what the request names.
 */
export type Ask<Request, Response> = (
  number: number,
  request: Request,
  timeoutMs: number,
) => Promise<Response>

/**
 * Makes a call to the groups of these partitions. Each response covers some of the partitions; those of unknown topics are left
 * out. Errors: those of `Ask`.
 */
export type AskPartitions<Request, Response> = (
  partitions: Iterable<PartitionName>,
  request: Request,
  timeoutMs: number,
) => Promise<Response[]>

/** The names are in the messages between nodes, so they never change. */
type CallName =
  | 'propose'
  | 'transaction'
  | 'committed'
  | 'shares'
  | 'shareGroups'
  | 'ends'
  | 'lastDelivery'
  | 'delivery'
  | 'hold'
  | 'ended'
  | 'coordinatorRows'
  | 'release'
  | 'pause'
  | 'partitionRows'
  | 'position'
  | 'backupHold'
  | 'freeHeld'
  | 'learn'
  | 'shortage'
  | 'records'
  | 'awaitEnds'

/**
 * The response of a handler, or the message of its `not-leader` if the leader has given something away. That is sent as a value,
 * because after the error the caller would ask the same group again.
 */
type Reply<Response> = { readonly value: Response } | { readonly moved: string }

type PartitionMethod<Request, Response> = Method<'leader', Request, Reply<Response>>

interface Proposal {
  readonly command: EventCommand
  /** The kind of result that the caller expects. */
  readonly kind: EventResult['kind']
}

const proposeCommand: PartitionMethod<Proposal, EventResult> = {
  ...idempotentJsonMethod<Proposal, EventResult>('propose'),
  idempotency: ({ command }) =>
    command.kind === 'append' || command.kind === 'saveShare' ? 'once' : 'idempotent',
  request: binaryCodec(
    (writer, { command, kind }) => {
      writer.sized(utf8Encode(kind))
      writer.raw(encodeEventCommand(command))
    },
    (reader) => ({
      kind: utf8Decode(reader.sized()) as EventResult['kind'],
      command: decodeEventCommand(reader.raw(reader.remaining)).command,
    }),
  ),
}

/** One call names at most this many partitions. */
const partitionsMax = 1_000
/** The pause before a call is repeated after a split. The catalog has a split about this much later than its group. */
const movedRetryMs = 50

/** Partition groups, here or elsewhere. Proposals and calls go to the leader of the group. */
export class GroupAccess {
  readonly #options: GroupAccessOptions

  constructor(options: GroupAccessOptions) {
    this.#options = options
    this.#serve(proposeCommand, (replica, { command, kind }, timeoutMs) =>
      replica.propose(command, kind, timeoutMs),
    )
  }

  /** Returns this node's replica of a group, which may lag. */
  local(number: number): Replica | undefined {
    return this.#options.local(number)
  }

  /**
   * Returns the number of the group that holds a partition, which may be outdated after a split. Undefined for an unknown topic.
   */
  groupOf(partition: PartitionName): number | undefined {
    return this.#options.groupOf(partition)
  }

  /** Returns this node's replica of a group if it leads and is ready. */
  led(number: number): Replica | undefined {
    const replica = this.local(number)
    return replica?.isReady === true ? replica : undefined
  }

  /**
   * Returns this node's replica of a group if it leads, or is sure to follow the leader. A replica that the planner moves may be
   * far behind, and one that has left its group never catches up.
   */
  readable(number: number): Replica | undefined {
    return this.#options.keepsReplicas() ? this.local(number) : this.led(number)
  }

  /** Proposes a command to a group on any node. Errors: those of `PartitionGroup.propose` and of `Ask`. */
  async propose<Kind extends EventResult['kind']>(
    number: number,
    command: EventCommand,
    kind: Kind,
    timeoutMs: number,
  ): Promise<Extract<EventResult, { kind: Kind }>> {
    const led = this.led(number)
    if (led !== undefined) return await led.propose(command, kind, timeoutMs)
    const result = await this.#call(number, proposeCommand, { command, kind }, timeoutMs)
    return result as Extract<EventResult, { kind: Kind }>
  }

  /** Registers the handler of a call to the leader of a group, and returns the function that makes the call. */
  define<Request, Response>(
    name: CallName,
    run: Run<Request, Response>,
    needs: Needs = 'led',
  ): Ask<Request, Response> {
    const method = idempotentJsonMethod<Request, Response>(name)
    this.#serve(method, run)
    return async (number, request, timeoutMs) => {
      const own = this[needs](number)
      if (own !== undefined) return await run(own, request, timeoutMs)
      return await this.#call(number, method, request, timeoutMs)
    }
  }

  /** Defines a read of partitions, which finds their groups also during a split. */
  defineForPartitions<Request extends object, Response>(
    name: CallName,
    run: Run<Request & { readonly partitions: readonly PartitionName[] }, Response>,
    needs: Needs = 'led',
  ): AskPartitions<Request, Response> {
    const { time } = this.#options
    const ask = this.define<Parameters<typeof run>[1], Response>(
      name,
      async (replica, request, timeoutMs) => {
        const response = await run(replica, request, timeoutMs)
        requirePartitions(replica, request.partitions)
        return response
      },
      needs,
    )
    const askAll: AskPartitions<Request, Response> = async (all, request, timeoutMs) => {
      const endMs = time.monotonicMs() + timeoutMs
      const askPart = async (number: number, partitions: readonly PartitionName[]): Promise<Response[]> => {
        try {
          return [await ask(number, { ...request, partitions }, Math.max(1, endMs - time.monotonicMs()))]
        } catch (error) {
          const leftMs = endMs - time.monotonicMs() - movedRetryMs
          if (!isQuorateError(error, 'not-leader') || leftMs <= 0) throw error
          await sleep(time, movedRetryMs)
          return await askAll(partitions, request, leftMs)
        }
      }
      const byGroup = Map.groupBy(all, (partition) => this.groupOf(partition))
      const responses = Array.from(byGroup, async ([number, partitions]) => {
        const parts: Response[] = []
        for (let i = 0; number !== undefined && i < partitions.length; i += partitionsMax)
          parts.push(...(await askPart(number, partitions.slice(i, i + partitionsMax))))
        return parts
      })
      return (await Promise.all(responses)).flat() as Response[]
    }
    return askAll
  }

  async #call<Request, Response>(
    number: number,
    method: PartitionMethod<Request, Response>,
    request: Request,
    timeoutMs: number,
  ): Promise<Response> {
    const reply = await this.#options.calls.call(number, method, request, timeoutMs)
    if ('moved' in reply) throw new QuorateError('not-leader', reply.moved)
    return reply.value
  }

  #serve<Request, Response>(method: PartitionMethod<Request, Response>, run: Run<Request, Response>): void {
    this.#options.calls.serve(method, async (request, { group, timeoutMs }) => {
      const replica = this.led(group)
      if (replica === undefined)
        throw new QuorateError('not-leader', `this node does not lead partition group ${group}`)
      try {
        return { value: await run(replica, request, timeoutMs) }
      } catch (error) {
        if (!isQuorateError(error, 'not-leader') || !replica.isReady) throw error
        return { moved: error.message }
      }
    })
  }
}

/** Throws `not-leader` if a split has given one of these partitions to another group. */
export function requirePartitions({ log, number }: Replica, partitions: readonly PartitionName[]): void {
  const given = partitions.find((partition) => log.hasGivenAway(partition))
  if (given !== undefined)
    throw new QuorateError('not-leader', `partition group ${number} has given away ${given}`)
}

function idempotentJsonMethod<Request, Response>(name: CallName): PartitionMethod<Request, Response> {
  return {
    kind: rpcKinds.groupCall,
    tag: groupCallTags.partitionGroup,
    name,
    target: 'leader',
    idempotency: 'idempotent',
    request: jsonCodec(`the request "${name}"`),
    response: jsonCodec(`the response to "${name}"`),
  }
}
