/** The changes of a job queue, in words that name the effect. `done` is called after it. */
import type { QueueDetails, Removal } from '../queue-data.ts'
import { RequestError } from './api.ts'
import { removeLetters, setQueuePaused } from './changes.ts'
import type { Action } from './confirmations.ts'
import { countOf, countText } from './format.ts'

export const removals: readonly Removal[] = ['retry', 'delete']

const verbs = { retry: 'Retry', delete: 'Delete' } as const
const outcomes = { retry: 'will run again, with all attempts', delete: 'will be gone for good' } as const

export function pauseAction({ name, isPaused }: QueueDetails, done: () => void): Action {
  const label = isPaused ? 'Resume' : 'Pause'
  return {
    id: `${label} ${name}`,
    label,
    effect: isPaused
      ? `The workers of ${name} start jobs again.`
      : `The workers of ${name} start no more jobs. Running ones go on, and new ones wait.`,
    confirm: `${label} the queue`,
    run: () => setQueuePaused(name, !isPaused).then(done),
  }
}

/**
 * Returns the action that retries or deletes the letters that the page has counted. The user has not agreed to those that come
 * later.
 */
export function allLettersAction(
  { name, dead, readMs }: QueueDetails,
  removal: Removal,
  done: () => void,
): Action {
  // The count outlasts a failure, after which the user can confirm again.
  let removedCount = 0
  return {
    id: `${removal} letters ${name}`,
    label: `${verbs[removal]} all`,
    effect: `${countOf(dead, 'dead letter')} of ${name} ${outcomes[removal]}. Keep this page open until that is done.`,
    confirm: `${verbs[removal]} the letters`,
    async run(isWanted) {
      for (let isDone = false; !isDone && removedCount < dead && isWanted();) {
        const letters = { count: `${dead - removedCount}`, until: `${Math.ceil(readMs)}` }
        const step = await removeLetters(name, letters, removal)
        removedCount += step.removedCount
        isDone = step.isDone
      }
      done()
      if (removedCount >= dead) return
      const result = `${countText(removedCount)} of ${countOf(dead, 'letter')} ${removal === 'retry' ? 'retried' : 'deleted'}`
      throw new RequestError(
        'outdated',
        `Only ${result}: somebody has removed the others meanwhile. The list shows what is left.`,
      )
    },
  }
}

export function letterAction(queue: string, number: number, removal: Removal, done: () => void): Action {
  return {
    id: `${removal} letter ${queue} ${number}`,
    label: verbs[removal],
    effect: `This job ${outcomes[removal]}.`,
    confirm: `${verbs[removal]} the job`,
    async run() {
      const { removedCount } = await removeLetters(queue, { number: `${number}` }, removal)
      if (removedCount === 0)
        throw new RequestError('outdated', 'Somebody has retried or deleted this letter meanwhile.')
      done()
    },
  }
}
