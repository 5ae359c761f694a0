import type { Time } from '../../base/io/index.ts'
import type { WriteGuard } from '../../base/outages/index.ts'
import { WorkQueue } from '../../base/queues/index.ts'
import { isQuorateError } from '../../base/util/index.ts'
import type { Catalog } from '../../cluster/catalog/index.ts'
import {
  type Caller,
  errorCodes,
  type KeyedParserRequest,
  type Outcome,
  type ParserRequest,
  type ParserResponse,
  Refusal,
  type RegistryReply,
  type RegistryRequest,
  respond,
} from '../../schemas/registry/index.ts'

export interface RegistryOptions {
  readonly catalog: Catalog
  readonly time: Time
  /** The version of users and permissions. */
  accessVersion(): number
  /** Runs a request in the parser. It gets one request at a time. */
  answer(request: ParserRequest): Promise<ParserResponse>
}

/** One request, through all runs of the rules. */
interface Task {
  readonly request: RegistryRequest
  readonly caller: Caller
  readonly guard: WriteGuard | undefined
  readonly answers: Map<string, ParserResponse>
  /** Returns the time left for the request, or throws a `Refusal` if there is none. */
  leftMs(): number
}

const confirmMsMax = 7_000
const requestMsMax = 30_000
const waitingMax = 1_000

/** Thrown to interrupt the synchronous rules when they need the parser. They run again with its responses. */
class ParserNeeded extends Error {
  readonly requests: readonly KeyedParserRequest[]

  constructor(requests: readonly KeyedParserRequest[]) {
    super()
    this.requests = requests
  }
}

/** The registry on one node. Its methods throw what `refusalOf` explains. */
export class Registry {
  readonly #options: RegistryOptions
  readonly #parserQueue = new WorkQueue(waitingMax, 'too many schemas are waiting to be checked')
  /** All changes conflict with each other, so those of this node take turns. */
  readonly #changes = new WorkQueue(waitingMax, 'too many changes of the schema registry are waiting')

  constructor(options: RegistryOptions) {
    this.#options = options
  }

  /** Passes a read barrier on the catalog. Each request must begin with it. */
  async confirm(): Promise<void> {
    await this.#options.catalog.confirm(confirmMsMax)
  }

  async run(request: RegistryRequest, caller: Caller, guard?: WriteGuard): Promise<RegistryReply> {
    const { time } = this.#options
    const endMs = time.monotonicMs() + requestMsMax
    const leftMs = (): number => {
      const ms = endMs - time.monotonicMs()
      if (ms > 0) return ms
      throw new Refusal(errorCodes.timeout, `The request has not ended within ${requestMsMax} ms`)
    }
    const task = { request, caller, guard, answers: new Map(), leftMs }
    const { reply, changes } = await this.#decide(task)
    return changes.length === 0 ? reply : await this.#changes.run(() => this.#commit(task))
  }

  async #decide({ request, caller, answers, leftMs }: Task): Promise<Outcome & { accessVersion: number }> {
    const { catalog, accessVersion, answer } = this.#options
    const askAll = (requests: readonly KeyedParserRequest[]): ParserResponse[] => {
      const open = requests.filter(({ key }) => !answers.has(key))
      if (open.length > 0) throw new ParserNeeded(open)
      return requests.flatMap(({ key }) => answers.get(key) ?? [])
    }
    for (;;) {
      try {
        return { ...respond(request, { catalog, caller, askAll }), accessVersion: accessVersion() }
      } catch (error) {
        if (!(error instanceof ParserNeeded)) throw error
        for (const { key, build } of error.requests) {
          const inTurn = (): Promise<ParserResponse> => {
            leftMs()
            return answer(build())
          }
          answers.set(key, await this.#parserQueue.run(inTurn))
        }
      }
    }
  }

  async #commit(task: Task): Promise<RegistryReply> {
    const { catalog } = this.#options
    const { guard, leftMs } = task
    for (;;) {
      const { reply, changes, accessVersion } = await this.#decide(task)
      const [head] = changes
      try {
        if (head !== undefined) await catalog.commit(changes, { timeoutMs: leftMs(), accessVersion, guard })
        return reply
      } catch (error) {
        if (!isQuorateError(error, 'catalog-changed', 'access-changed')) throw error
        guard?.delay()
        // A barrier is needed only if the winning change is not applied here yet. With it, a voter would always lose to a busy
        // leader.
        if (head && (catalog.get(head.name)?.version ?? 0) === head.expected) await this.confirm()
      }
    }
  }
}

/** Converts an error to the registry's reply. Undefined for any other error, which is a bug. */
export function refusalOf(error: unknown): Refusal | undefined {
  if (error instanceof Refusal) return error
  if (!isQuorateError(error)) return undefined
  const codes: Readonly<Record<string, Refusal['code']>> = {
    overloaded: errorCodes.overloaded,
    'auth-keys-missing': errorCodes.overloaded,
    'no-leader': errorCodes.noLeader,
    'leader-changed': errorCodes.noLeader,
    timeout: errorCodes.timeout,
    'outcome-unknown': errorCodes.timeout,
  }
  return new Refusal(codes[error.code] ?? errorCodes.storeFailed, error.message)
}
