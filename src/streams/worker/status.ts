import { committedOffsets, findOffsets, type KafkaClient, offsetAt } from '../../kafka/client/index.ts'
import { readCheckpoint } from './checkpoint.ts'
import type { ProgramStatus, TaskStatus } from './contract.ts'
import type { TaskPlace } from './layout.ts'
import { isSame } from './local-state.ts'

/** The checkpoints are the metadata of the group's offsets, so any worker knows those of all tasks. */
export async function programStatus(
  client: KafkaClient,
  group: string,
  places: readonly TaskPlace[],
  here: (place: TaskPlace) => TaskStatus['here'],
): Promise<ProgramStatus> {
  const offsets = await committedOffsets(client, group)
  const [firsts, ends] = await Promise.all([
    findOffsets(client, places, offsetAt.start),
    findOffsets(client, places, offsetAt.end),
  ])
  const tasks = places.map((place, i): TaskStatus => {
    const { offset = firsts[i] ?? 0, metadata } = offsets.find((each) => isSame(each, place)) ?? {}
    const { watermarkMs, late = 0, deadLetters = 0, isFinished = false } = readCheckpoint(metadata) ?? {}
    return {
      stage: place.stage.name,
      topic: place.topic,
      partition: place.partition,
      offset,
      lag: isFinished ? 0 : Math.max(0, (ends[i] ?? 0) - offset),
      watermarkMs,
      lateRecords: late,
      deadLetters,
      isFinished,
      here: here(place),
    }
  })
  const sum = (field: 'lag' | 'lateRecords' | 'deadLetters'): number =>
    tasks.reduce((all, task) => all + task[field], 0)
  // Only the watermarks of sources count, because those of later stages are rounded to what their operators need.
  const sources = tasks.filter((_, i) => places[i]?.stage.kind === 'source')
  const watermarks = sources.flatMap(({ watermarkMs }) => watermarkMs ?? [])
  return {
    lag: sum('lag'),
    lateRecords: sum('lateRecords'),
    deadLetters: sum('deadLetters'),
    watermarkMs: watermarks.length === 0 ? undefined : Math.min(...watermarks),
    tasks,
  }
}
