// Adds up the reports of a campaign.
import { type Mark, marksNotReached } from '../../src/testing/simulator/index.ts'
import type { Figures } from '../../test/support/totals.ts'
import type { SeedReport } from './run-seed.ts'

const msPerHour = 3_600_000

export class Tally {
  seeds = 0
  failures = 0
  /** Number of seeds that ran twice, and of those with different digests. */
  compared = 0
  differing = 0
  virtualMs = 0
  acknowledgedWrites = 0
  watchedEvents = 0
  readonly faults: Map<string, number> = new Map()
  readonly marks: Map<string, number> = new Map()

  add(report: SeedReport): void {
    this.seeds++
    if (report.violations.length > 0) this.failures++
    if (report.comparison !== 'none') this.compared++
    if (report.comparison === 'different') this.differing++
    this.virtualMs += report.virtualMs
    this.acknowledgedWrites += report.acknowledgedWrites
    this.watchedEvents += report.watchedEvents
    addCounts(this.faults, report.faults)
    addCounts(this.marks, report.marks)
  }

  get simulatedHours(): number {
    return this.virtualMs / msPerHour
  }

  /** A line of progress. */
  progress(realMs: number): string {
    return [`${this.seeds} seeds`, `${this.failures} failures`, ...this.#times(realMs)].join('  ')
  }

  /** The last line of a campaign. */
  summary(realMs: number): string {
    return [
      `seeds ${this.seeds}`,
      `failures ${this.failures}`,
      `differing digests ${this.differing} of ${this.compared}`,
      ...this.#times(realMs),
      `acknowledged writes ${this.acknowledgedWrites}`,
    ].join('  ')
  }

  /** The figures for the running totals. */
  figures(realMs: number): Figures {
    return {
      seeds: this.seeds,
      failures: this.failures,
      comparedDigests: this.compared,
      differingDigests: this.differing,
      simulatedHours: this.simulatedHours,
      realHours: realMs / msPerHour,
      acknowledgedWrites: this.acknowledgedWrites,
      watchedEvents: this.watchedEvents,
      faults: sorted(this.faults),
      marks: sorted(this.marks),
    }
  }

  /** Lists the injected faults, the reached marks, and the marks that no seed reached. */
  coverage(): string[] {
    const missing = marksNotReached(this.marks)
    const counts = (map: ReadonlyMap<string, number>): string =>
      Object.entries(sorted(map))
        .map(([name, count]) => `${name}=${count}`)
        .join(' ')
    return [
      `faults: ${counts(this.faults) || 'none'}`,
      `marks reached: ${counts(this.marks) || 'none'}`,
      ...missing.map(({ name, meaning }: Mark) => `mark never reached: ${name} (${meaning})`),
    ]
  }

  /** The second run of a replayed seed does not count. */
  #times(realMs: number): string[] {
    const ratio = this.virtualMs / Math.max(realMs, 1)
    return [`simulated hours ${this.simulatedHours.toFixed(2)}`, `ratio to real time ${ratio.toFixed(0)}x`]
  }
}

/** Sorts by name, so that the output does not depend on the order of the events. */
function sorted(counts: ReadonlyMap<string, number>): Record<string, number> {
  return Object.fromEntries([...counts].sort(([left], [right]) => (left < right ? -1 : 1)))
}

function addCounts(sum: Map<string, number>, counts: ReadonlyMap<string, number>): void {
  for (const [name, count] of counts) sum.set(name, (sum.get(name) ?? 0) + count)
}
