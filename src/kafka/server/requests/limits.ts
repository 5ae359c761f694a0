/**
 * Limits for Kafka clients. Where possible, a client at a limit waits and gets no error. The budget of the node can lower the
 * limits for all connections together.
 */
export interface KafkaLimits {
  /** Largest request. A longer one ends its connection, as in Kafka. */
  readonly requestBytesMax: number
  /** The largest request of a client that has to log in and has not done so. */
  readonly unauthenticatedRequestBytesMax: number
  /** Requests of one connection without a response. Further ones stay unread. */
  readonly requestCountMax: number
  /** Bytes of the pending requests of all connections. Further ones stay unread, except for small ones. */
  readonly requestBytesTotalMax: number
  /** Record bytes in the response to one Fetch request. The client gets the rest with its next request. */
  readonly fetchBytesMax: number
  /** Unread response bytes of one connection. Above it, no further request of this client is started. */
  readonly responseBytesMax: number
  /** Unread response bytes of all connections. Above it, the connection that holds most is closed. */
  readonly responseBytesTotalMax: number
  /** Longest time that a Fetch request may wait for records. */
  readonly fetchWaitMsMax: number
  /**
   * Open connections of all listeners. A further one replaces the one that is idle for the longest time. If all are in use, it is
   * closed. It must be below the limit of the network layer, which can only refuse new connections.
   */
  readonly connectionCountMax: number
  /** A connection without any traffic for this long is closed. */
  readonly idleMs: number
  /** Time without a further byte of a request that has begun. Then the connection is closed. */
  readonly stalledRequestMs: number
  /** Time for requests to end after `stop` was called. */
  readonly stopGraceMs: number
}

export const defaultKafkaLimits: KafkaLimits = {
  // socket.request.max.bytes of Kafka.
  requestBytesMax: 100 * 1024 * 1024,
  // sasl.server.max.receive.size of Kafka.
  unauthenticatedRequestBytesMax: 512 * 1024,
  requestCountMax: 64,
  requestBytesTotalMax: 256 * 1024 * 1024,
  fetchBytesMax: 16 * 1024 * 1024,
  responseBytesMax: 1024 * 1024,
  responseBytesTotalMax: 512 * 1024 * 1024,
  fetchWaitMsMax: 60_000,
  connectionCountMax: 10_000,
  // connections.max.idle.ms of Kafka.
  idleMs: 600_000,
  stalledRequestMs: 30_000,
  stopGraceMs: 2_000,
}
