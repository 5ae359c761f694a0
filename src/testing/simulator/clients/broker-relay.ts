import type { Address, Connection, ConnectionHandlers, Network, Time } from '../../../base/io/index.ts'
import { concatBytes, latin1FromBytes } from '../../../base/util/index.ts'
import { apiKeys } from '../../../kafka/codec/index.ts'

/** What a relay does to the requests of one program and to their responses. */
export interface RelayFaults {
  /** Picks the response that `host` gives in place of its own, from all earlier ones to the same request, oldest first. */
  stale?<Response>(host: string, earlier: readonly Response[]): Response | undefined
  /** How long the next request or response is held up, with all that follows it on its connection. */
  delayMs?(): number
  /** Whether the connection breaks in place of the next response. */
  losesResponse?(): boolean
  /** The brokers seem to be from before Kafka 2.8, so their metadata has no topic ids. */
  readonly hidesTopicIds?: boolean
}

/** Earlier responses by request, without its correlation id. Relays share it, so a program can get one older than all it saw. */
export type EarlierResponses = Map<string, Uint8Array[]>

export interface RelaySetup {
  readonly time: Time
  readonly earlier: EarlierResponses
  readonly faults: RelayFaults
}

/** The APIs that any broker answers from its own view of the cluster, which may be stale. All others go to a leader. */
const staleKeys: readonly number[] = [apiKeys.metadata, apiKeys.findCoordinator]
const metadataVersionWithoutIds = 9
/** Positions in a frame. */
const request = { key: 4, correlationId: 8, rest: 12 } as const
const response = { correlationId: 4, rest: 8 } as const

/**
 * The network of a Kafka client whose brokers lag and whose packets are slow. A connection keeps its order, as Kafka promises,
 * but connections overtake each other, and a request can arrive after its client has given up and sent it again.
 */
export function throughRelay(network: Network, setup: RelaySetup): Network {
  return {
    listen: (...args) => network.listen(...args),
    connect: async (address, timeoutMs) =>
      new Relay(await network.connect(address, timeoutMs), address, setup),
  }
}

class Relay implements Connection {
  readonly remote: string
  readonly bufferedBytes = 0
  readonly #connection: Connection
  readonly #host: string
  readonly #setup: RelaySetup
  readonly #requests: Direction
  readonly #responses: Direction
  /** The requests without a response, by correlation id. */
  readonly #asked = new Map<number, Uint8Array>()
  #isClosed = false

  constructor(connection: Connection, { host }: Address, setup: RelaySetup) {
    this.remote = connection.remote
    this.#connection = connection
    this.#host = host
    this.#setup = setup
    this.#requests = new Direction(setup)
    this.#responses = new Direction(setup)
  }

  setHandlers(handlers: ConnectionHandlers): void {
    const deliver = (frame: Uint8Array): void => {
      if (this.#isClosed) return
      if (this.#setup.faults.losesResponse?.() === true) this.#breakOff()
      else handlers.onData(frame)
    }
    this.#connection.setHandlers({
      onData: (bytes) => {
        for (const frame of this.#responses.framesOf(bytes)) {
          const changed = this.#changed(frame)
          this.#responses.inTurn(() => deliver(changed))
        }
      },
      onDrain: () => undefined,
      onClose: (reason) => this.#responses.inTurn(() => handlers.onClose(reason)),
    })
  }

  write(bytes: Uint8Array): boolean {
    for (const frame of this.#requests.framesOf(bytes)) {
      this.#asked.set(viewOf(frame).getInt32(request.correlationId), frame)
      this.#requests.inTurn(() => this.#connection.write(frame))
    }
    return true
  }

  pauseReading(): void {
    this.#connection.pauseReading()
  }

  resumeReading(): void {
    this.#connection.resumeReading()
  }

  end(): void {
    this.#isClosed = true
    this.#requests.inTurn(() => this.#connection.end())
  }

  /** Requests that are held up have left the client, so they still arrive. */
  destroy(): void {
    this.end()
  }

  #breakOff(): void {
    this.#isClosed = true
    this.#connection.destroy()
  }

  #changed(frame: Uint8Array): Uint8Array {
    const { earlier, faults } = this.#setup
    const correlationId = viewOf(frame).getInt32(response.correlationId)
    const asked = this.#asked.get(correlationId)
    this.#asked.delete(correlationId)
    if (asked === undefined) return frame
    const key = viewOf(asked).getInt16(request.key)
    if (key === apiKeys.apiVersions && faults.hidesTopicIds === true) return withOldMetadata(frame)
    if (!staleKeys.includes(key)) return frame

    const name = latin1FromBytes(
      concatBytes([asked.subarray(request.key, request.correlationId), asked.subarray(request.rest)]),
    )
    const responses = earlier.get(name) ?? []
    const stale = responses.length === 0 ? undefined : faults.stale?.(this.#host, responses)
    const last = responses.at(-1)
    if (last === undefined || bodyOf(last) !== bodyOf(frame)) earlier.set(name, [...responses, frame.slice()])
    if (stale === undefined) return frame
    const copy = stale.slice()
    viewOf(copy).setInt32(response.correlationId, correlationId)
    return copy
  }
}

/** One direction of a connection. */
class Direction {
  readonly #setup: RelaySetup
  readonly #held: (() => void)[] = []
  #rest: Uint8Array = new Uint8Array(0)

  constructor(setup: RelaySetup) {
    this.#setup = setup
  }

  /** The frames that these bytes complete, each with its size. */
  framesOf(bytes: Uint8Array): Uint8Array[] {
    const frames: Uint8Array[] = []
    this.#rest = concatBytes([this.#rest, bytes])
    while (this.#rest.length >= 4) {
      const end = 4 + viewOf(this.#rest).getInt32(0)
      if (this.#rest.length < end) break
      frames.push(this.#rest.slice(0, end))
      this.#rest = this.#rest.subarray(end)
    }
    return frames
  }

  /** Runs `pass` now or after a delay, and never before an earlier one. */
  inTurn(pass: () => void): void {
    const { time, faults } = this.#setup
    const isHeld = this.#held.length > 0
    const delayMs = isHeld ? 0 : (faults.delayMs?.() ?? 0)
    if (!isHeld && delayMs === 0) {
      pass()
      return
    }
    this.#held.push(pass)
    if (isHeld) return
    time.startTimer(delayMs, () => {
      for (const held of this.#held.splice(0)) held()
    })
  }
}

/** Changes a response to ApiVersions, version 0: an error code, a count, and for each API its key and its range of versions. */
function withOldMetadata(frame: Uint8Array): Uint8Array {
  const view = viewOf(frame)
  for (let at = response.rest + 6; at < frame.length; at += 6)
    if (view.getInt16(at) === apiKeys.metadata) view.setInt16(at + 4, metadataVersionWithoutIds)
  return frame
}

function bodyOf(frame: Uint8Array): string {
  return latin1FromBytes(frame.subarray(response.rest))
}

function viewOf(bytes: Uint8Array): DataView {
  return new DataView(bytes.buffer, bytes.byteOffset, bytes.length)
}
