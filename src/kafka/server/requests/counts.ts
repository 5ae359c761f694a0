/** The counters of the server since its start. All only grow, except `connections`. */
export interface KafkaCounts {
  /** Open connections. */
  connections: number
  connectionsAccepted: number
  /** Connections that this server closed because of a mistake of the client or a limit. */
  connectionsClosed: number
  bytesReceived: number
  bytesSent: number
  /** Requests by the name of their API. */
  readonly requests: Map<string, number>
  /** Errors in responses by their code; see `errorCodes` of `kafka/codec`. */
  readonly errors: Map<number, number>
}

export function createCounts(): KafkaCounts {
  return {
    connections: 0,
    connectionsAccepted: 0,
    connectionsClosed: 0,
    bytesReceived: 0,
    bytesSent: 0,
    requests: new Map(),
    errors: new Map(),
  }
}

export function countOne<Key>(counts: Map<Key, number>, key: Key): void {
  counts.set(key, (counts.get(key) ?? 0) + 1)
}
