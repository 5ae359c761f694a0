/**
 * Bounds the requests in flight. Each webhook can always have one: it never waits for other webhooks, even if their endpoints do
 * not respond. All further requests share a number of slots.
 */
export class RequestSlots {
  readonly #perWebhookMax: number
  #sharedFree: number
  readonly #inFlight = new Map<string, number>()
  readonly #waiting: { readonly webhook: string; start(): void }[] = []

  constructor({ shared, perWebhookMax }: { readonly shared: number; readonly perWebhookMax: number }) {
    this.#sharedFree = shared
    this.#perWebhookMax = perWebhookMax
  }

  /**
   * Resolves with true when a request of this webhook may begin. The caller must `release` it afterwards. False: `end` was
   * aborted before.
   */
  async take(webhook: string, end: AbortSignal): Promise<boolean> {
    if (end.aborted) return false
    if (this.#tryTake(webhook)) return true
    return await new Promise((resolve) => {
      const stopWaiting = (): void => {
        this.#waiting.splice(this.#waiting.indexOf(waiting), 1)
        resolve(false)
      }
      const waiting = {
        webhook,
        start: () => {
          end.removeEventListener('abort', stopWaiting)
          resolve(true)
        },
      }
      end.addEventListener('abort', stopWaiting)
      this.#waiting.push(waiting)
    })
  }

  release(webhook: string): void {
    const left = (this.#inFlight.get(webhook) ?? 0) - 1
    if (left > 0) {
      this.#inFlight.set(webhook, left)
      this.#sharedFree++
    } else this.#inFlight.delete(webhook)
    const next = this.#waiting.findIndex((waiting) => this.#tryTake(waiting.webhook))
    if (next >= 0) this.#waiting.splice(next, 1)[0]?.start()
  }

  #tryTake(webhook: string): boolean {
    const count = this.#inFlight.get(webhook) ?? 0
    if (count >= this.#perWebhookMax) return false
    if (count > 0) {
      if (this.#sharedFree === 0) return false
      this.#sharedFree--
    }
    this.#inFlight.set(webhook, count + 1)
    return true
  }
}
