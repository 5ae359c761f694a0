// What the cluster has acknowledged. The load overwrites and deletes its data, so each write is checked before it goes.

/** Names that are overwritten with rising numbers. */
export class Registers {
  readonly #acknowledged = new Map<string, number>()
  readonly #losses: string[] = []

  /** `previous` is what the write has replaced, if the protocol tells. */
  acknowledge(name: string, number: number, previous?: { readonly number: number | undefined }): void {
    if (previous !== undefined) this.#losses.push(...this.#lossOf(name, previous.number))
    this.#acknowledged.set(name, number)
  }

  /** For a name that a retention is about to delete. */
  forget(name: string): void {
    this.#acknowledged.delete(name)
  }

  /** A higher number is no loss: its write had an unknown outcome. */
  losses(stored: ReadonlyMap<string, number>): string[] {
    const names = [...this.#acknowledged.keys()]
    return [...this.#losses, ...names.flatMap((name) => this.#lossOf(name, stored.get(name)))]
  }

  #lossOf(name: string, stored: number | undefined): string[] {
    const acknowledged = this.#acknowledged.get(name)
    if (acknowledged === undefined || (stored !== undefined && stored >= acknowledged)) return []
    return [`${name} had ${stored ?? 'nothing'} after ${acknowledged} was acknowledged`]
  }
}

/** Numbered records or jobs, each of which must reach a consumer. That can happen before its acknowledgement. */
export class Deliveries {
  readonly #awaited = new Set<number>()

  async send<Result>(number: number, write: () => Promise<Result>): Promise<Result> {
    this.#awaited.add(number)
    try {
      return await write()
    } catch (error) {
      this.#awaited.delete(number)
      throw error
    }
  }

  receive(number: number): void {
    this.#awaited.delete(number)
  }

  get missing(): number[] {
    return [...this.#awaited]
  }
}
