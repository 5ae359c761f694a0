/**
 * A protocol error of a remote peer, reported only to that peer. It has no stack trace: creating one takes 50 us, more
 * than the rest of the response, and a peer could cause that without pause.
 */
export class ErrorWithoutStack extends Error {
  constructor(message: string) {
    const { stackTraceLimit } = Error
    Error.stackTraceLimit = 0
    super(message)
    Error.stackTraceLimit = stackTraceLimit
  }
}
