// The topic PROGRAM.outlines has an outline for each version of the program that has run. Its order decides for all workers:
// an outline counts if it fits the last one that counts. So if two workers start together with swapped operators, one fails.
import { QuorateError } from '../../base/util/index.ts'
import {
  doubtAbout,
  hasSameStages,
  inOrderOf,
  mixUpBetween,
  needsOutline,
  type Outline,
  outlineOf,
  signatureOfOutline,
  smallPartsOf,
} from '../plan/index.ts'
import { announceChange, type Past, prepareChange } from './changes.ts'
import type { WorkerSettings } from './contract.ts'
import { changesOf, countingChanges, countingOutlines, type Entry } from './history.ts'
import {
  anyCheckpoint,
  changedProgram,
  hasSignature,
  type Prepared,
  prepareTopics,
  stateTopicOf,
  topicIn,
} from './layout.ts'
import { OutlineLog } from './outline-log.ts'
import type { Reading } from './scan.ts'
import { topicIfAny } from './topics.ts'

/**
 * The most attempts to record an outline. One is repeated only if another worker has recorded another version at the same moment.
 */
const attemptsMax = 3

/**
 * Returns the plan in the order that its state has, and its topics. No task may run before: it would send records to the wrong
 * operator. Errors: those of `prepareTopics` and `prepareChange`, `invalid-argument` if operators may have changed places.
 */
export async function prepareProgram(reading: Reading, settings: WorkerSettings): Promise<Prepared> {
  const { plan: given, bounds } = settings
  const outline = outlineOf(given)
  const doubt = doubtAbout(outline)
  if (doubt !== undefined) throw new QuorateError('invalid-argument', `program ${given.name}: ${doubt}`)
  // A batch job records no outline here, because its journal has it.
  if (bounds !== undefined) return { plan: given, layout: await prepareTopics(reading, settings) }

  const log = new OutlineLog(reading, settings)
  for (let attempts = 0; attempts < attemptsMax; attempts++) {
    const entries = await log.read()
    const past = await findPast(reading, settings, entries, outline)
    const isChange = past !== undefined && !hasSameStages(past.last.outline, outline)
    const swap = isChange ? undefined : past && mixUpBetween(past.last.outline, outline)
    if (swap !== undefined) throw changedProgram(given, swap)
    const isOutdated = async (): Promise<boolean> => (await log.read()).length > entries.length
    // Both refuse a plan that does not fit the state, so no such plan is recorded.
    const prepared = isChange
      ? await prepareChange(reading, settings, past, isOutdated)
      : await prepareSame(reading, settings, past)
    if (prepared === undefined) continue

    const own = entryOf(prepared)
    const isOwn = (other: Entry | undefined): boolean => JSON.stringify(other) === JSON.stringify(own)
    if (isOwn(past?.last) || (own.change === undefined && !needsOutline(outline))) return prepared
    const all = await log.add(own)
    if ((own.change === undefined ? countingOutlines(all, own) : countingChanges(all)).some(isOwn)) {
      if (isChange) await announceChange(reading, settings, past.last.outline)
      return prepared
    }
  }
  throw new QuorateError(
    'conflict',
    `program ${given.name}: other workers are starting with other versions of it`,
  )
}

/** Returns the version that the present state belongs to, or undefined if there is no state, or no outline of it. */
async function findPast(
  reading: Reading,
  { plan }: WorkerSettings,
  entries: readonly Entry[],
  outline: Outline,
): Promise<Past | undefined> {
  const stateOf = async (stages: Outline): Promise<string | undefined> =>
    (await topicIfAny(reading.client, stateTopicOf(plan, stages)))?.id
  const recordedFor = async (stages: Outline): Promise<Entry | undefined> => {
    const state = entries.length === 0 ? undefined : await stateOf(stages)
    return state === undefined ? undefined : countingOutlines(entries, { state, outline: stages }).at(-1)
  }

  const counting = countingChanges(entries)
  const changed = counting.at(-1)
  if (changed !== undefined && changed.state === (await stateOf(changed.outline)))
    return { last: changed, changes: changesOf(counting), fingerprint: changed.change?.fingerprint }
  const same = await recordedFor(outline)
  if (same !== undefined) return { last: same, changes: [], fingerprint: undefined }

  // A checkpoint has only a hash of its program, so the program is searched among the candidates by that hash.
  const fingerprint = (await anyCheckpoint(reading, plan))?.program
  if (fingerprint === undefined || hasSignature(fingerprint, plan.signature)) return undefined
  const candidates = [...entries.map((entry) => entry.outline), ...smallPartsOf(outline)]
  const stages = candidates.find((each) => hasSignature(fingerprint, signatureOfOutline(each)))
  const state = stages && (await stateOf(stages))
  if (stages === undefined || state === undefined) return undefined
  return { last: (await recordedFor(stages)) ?? { state, outline: stages }, changes: [], fingerprint }
}

async function prepareSame(
  reading: Reading,
  settings: WorkerSettings,
  past: Past | undefined,
): Promise<Prepared> {
  const plan = past === undefined ? settings.plan : inOrderOf(past.last.outline, settings.plan)
  return { plan, layout: await prepareTopics(reading, { ...settings, plan }, past?.changes) }
}

function entryOf({ plan, layout }: Prepared): Entry {
  const outline = outlineOf(plan)
  return { state: topicIn(layout, stateTopicOf(plan, outline)).id, outline, change: layout.changes.at(-1) }
}
