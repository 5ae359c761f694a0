import { setTimeout as sleep } from 'node:timers/promises'

const conditionDeadlineMs = 30_000
const pollMs = 20

/** Calls `probe` until it returns a value. After the deadline, throws an error with the last error of `probe`. */
export async function eventually<Value>(
  what: string,
  probe: () => Promise<Value | undefined> | Value | undefined,
  deadlineMs: number = conditionDeadlineMs,
): Promise<Value> {
  const untilMs = performance.now() + deadlineMs
  let last = 'no result'
  for (;;) {
    try {
      const value = await probe()
      if (value !== undefined) return value
    } catch (error) {
      last = error instanceof Error ? error.message : String(error)
    }
    if (performance.now() > untilMs) throw new Error(`no ${what} within ${deadlineMs} ms: ${last}`)
    await sleep(pollMs)
  }
}
