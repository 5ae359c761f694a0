/** What a worker is doing, for a test clock that waits until it has nothing to do. */
export class Activity {
  begunCount = 0
  runningCount = 0

  begin(): void {
    this.begunCount++
    this.runningCount++
  }

  end(): void {
    this.runningCount--
  }

  async during<Result>(work: Promise<Result>): Promise<Result> {
    this.begin()
    try {
      return await work
    } finally {
      this.end()
    }
  }

  /** For a piece of work that waits for the wall clock. */
  async except(wait: Promise<void>): Promise<void> {
    this.end()
    await wait
    this.begin()
  }
}
