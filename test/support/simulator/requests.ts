// Requests of directed tests to a simulated cluster, and helpers for their responses.
import assert from 'node:assert/strict'
import type { ModelPair, ModelRequest } from '../../../src/testing/simulator/checkers/kv-model.ts'
import type { CallResult } from '../../../src/testing/simulator/cluster/client-paths.ts'
import type { ServerRequest } from '../../../src/testing/simulator/cluster/server-interface.ts'
import type { Story } from './story.ts'

/** Limits so large that only the actions of a test change the files of the log. */
export const roomy = { segmentBytesMax: 262_144, snapshotEntries: 100_000, windowBytesMax: 1_048_576 }

/** Wraps a request of the model. By default it is linearizable and reads the newest revision. */
export const keyValue = (
  request: ModelRequest,
  more: { isSerializable?: boolean; leastRevision?: number } = {},
): Extract<ServerRequest, { kind: 'keyValue' }> => ({
  kind: 'keyValue',
  request,
  isSerializable: false,
  atRevision: 0,
  ...more,
})

export const rangeOf = (key: string, end = ''): ModelRequest => ({ kind: 'range', key, end, limit: 0 })

export function pairsOf(result: CallResult): readonly ModelPair[] {
  if (result.kind !== 'answered') return assert.fail(`${result.kind} ${result.code}`)
  const found = result.answer.result
  return found?.kind === 'range' ? found.pairs : assert.fail('this is no range')
}

export const revisionOf = (result: CallResult): number =>
  result.kind === 'answered' ? result.answer.revision : 0

/** Retries a request at any running node until one responds. Use it only for idempotent requests. */
export async function untilAnswered(story: Story, request: ServerRequest): Promise<CallResult> {
  for (let attempt = 0; attempt < 400; attempt++) {
    const life = story.paths.pickServer()
    const result = life && (await story.paths.call(life, request))
    if (result?.kind === 'answered') return result
    await story.scheduler.wait(50)
  }
  return assert.fail('the request was never answered')
}

/** Runs the simulation until a node has answered the request. */
export const runCall = (story: Story, request: ServerRequest): Promise<CallResult> =>
  story.scheduler.complete(untilAnswered(story, request))
