import type { ClusterReport, MemberReport } from '../page-data.ts'
import { leaderOf, nameOfMember } from './health.ts'

/** The last minutes of the cluster as lines for charts. */

export interface Sample {
  readonly atMs: number
  readonly cluster: ClusterReport
}

export interface Point {
  readonly atMs: number
  readonly value: number
}

export interface Line {
  readonly name: string
  readonly points: readonly Point[]
}

export const shownMs = 120_000

/** Drops what no chart shows any more. */
export function withSample(samples: readonly Sample[], sample: Sample): readonly Sample[] {
  return [...samples.filter(({ atMs }) => atMs >= sample.atMs - shownMs - 5_000), sample]
}

/** Entries that the cluster committed per second. */
export function commitLine(samples: readonly Sample[]): Line {
  const points = differences(
    samples,
    (cluster) => leaderOf(cluster)?.report,
    (before, after, seconds) => {
      return Math.max(after.commitIndex - before.commitIndex, 0) / seconds
    },
  )
  return { name: 'Entries per second', points }
}

/** For each member: mean time of a durable write of its log, in milliseconds. No point while it writes nothing. */
export function diskLines(samples: readonly Sample[]): readonly Line[] {
  const { members } = samples.at(-1)?.cluster ?? { members: [] }
  return members
    .filter(({ name }) => name !== '')
    .toSorted((left, right) => (left.name < right.name ? -1 : 1))
    .map((member) => {
      const find = ({ members }: ClusterReport): MemberReport | undefined =>
        members.find(({ id }) => id === member.id)?.report
      const points = differences(samples, find, ({ logWrites: before }, { logWrites: after }) =>
        // After a restart the counters begin again.
        after.count > before.count
          ? Math.max(after.sumMs - before.sumMs, 0) / (after.count - before.count)
          : undefined,
      )
      return { name: nameOfMember(member), points }
    })
}

function differences(
  samples: readonly Sample[],
  find: (cluster: ClusterReport) => MemberReport | undefined,
  difference: (before: MemberReport, after: MemberReport, seconds: number) => number | undefined,
): readonly Point[] {
  const points: Point[] = []
  let before: { atMs: number; report: MemberReport } | undefined
  for (const { atMs, cluster } of samples) {
    const report = find(cluster)
    if (report === undefined) continue
    const value = before && difference(before.report, report, (atMs - before.atMs) / 1_000)
    if (value !== undefined) points.push({ atMs, value })
    before = { atMs, report }
  }
  return points
}

/** The smallest of 1, 2 or 5 times a power of ten that is not below any value. */
export function niceMaximum(values: readonly number[], least: number): number {
  const highest = Math.max(least, ...values)
  const power = 10 ** Math.floor(Math.log10(highest))
  return ([1, 2, 5, 10].find((step) => step * power >= highest) ?? 10) * power
}
