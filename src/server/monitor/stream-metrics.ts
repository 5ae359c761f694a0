// The metrics of stream programs. They are a library, so a node knows only their offsets.
import type { Family } from './metric-text.ts'
import type { CommittedOffset } from './topic-measures.ts'
import { bounded, counter } from './topic-metrics.ts'

/** The metadata of an offset that a stream worker has committed: see docs/internals/formats/streams.md. */
const checkpointPattern = /^\{"quorateStreams":1,.*"late":(\d+),"deadLetters":(\d+)/

export function streamFamilies(committed: readonly CommittedOffset[]): readonly Family[] {
  const programs = bounded([...countsOfPrograms(committed)])
  return [
    counter(
      'quorate_stream_late_records_total',
      'Late records of a stream program, on its coordinator.',
      programs.map(([program, { late }]) => ({ labels: { program }, value: late })),
    ),
    counter(
      'quorate_stream_dead_letters_total',
      'Dead letters of a stream program, on its coordinator.',
      programs.map(([program, { deadLetters }]) => ({ labels: { program }, value: deadLetters })),
    ),
  ]
}

function countsOfPrograms(
  committed: readonly CommittedOffset[],
): Map<string, { late: number; deadLetters: number }> {
  const programs = new Map<string, { late: number; deadLetters: number }>()
  for (const { group, metadata } of committed) {
    const [, late, deadLetters] = checkpointPattern.exec(metadata) ?? []
    if (late === undefined) continue
    const sums = programs.get(group) ?? { late: 0, deadLetters: 0 }
    programs.set(group, {
      late: sums.late + Number(late),
      deadLetters: sums.deadLetters + Number(deadLetters),
    })
  }
  return programs
}
