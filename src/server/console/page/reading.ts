import { RequestError } from './api.ts'

/** The response to the newest request of one kind. After a failure, the last response stays beside the error. */
export class Reading<Report> {
  readonly #changed: () => void
  report: Report | undefined
  error: RequestError | undefined
  #running: AbortController | undefined

  constructor(changed: () => void) {
    this.#changed = changed
  }

  /** Sends a request, and cancels the one before. */
  async read(request: (signal: AbortSignal) => Promise<Report>): Promise<void> {
    this.#running?.abort()
    this.#running = new AbortController()
    const { signal } = this.#running
    const result = await request(signal).catch(requestErrorOf)
    if (signal.aborted) return
    this.error = result instanceof RequestError ? result : undefined
    if (!(result instanceof RequestError)) this.report = result
    this.#changed()
  }
}

/** Returns a `RequestError`. Any other error is a bug, and is thrown again. */
export function requestErrorOf(error: unknown): RequestError {
  if (error instanceof RequestError) return error
  throw error
}
