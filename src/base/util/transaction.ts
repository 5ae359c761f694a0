import { finish, isSteps, type Steps } from './steps.ts'

/** Changes that have begun, and end with either `commit` or `undo`. */
export interface Transaction {
  commit(): void
  undo(): Steps<void>
}

/**
 * Returns the result of `run`, and commits. If `run` throws, it undoes. If `run` returns steps, the transaction lasts until they
 * end, and its undo has steps too. The caller must begin these steps, and close them with `return` to undo at once.
 */
export function transact<Work>(transaction: Transaction, run: () => Work): Work {
  let work: Work
  try {
    work = run()
  } catch (error) {
    finish(transaction.undo())
    throw error
  }
  if (isSteps<unknown>(work)) return transactInSteps(transaction, work) as Work
  transaction.commit()
  return work
}

function* transactInSteps<Result>(transaction: Transaction, steps: Steps<Result>): Steps<Result> {
  let isDone = false
  let undo: Steps<void> | undefined
  try {
    const result = yield* steps
    isDone = true
    return result
  } catch (error) {
    undo = transaction.undo()
    // With `yield*`, closing these steps would end the undo halfway.
    while (undo.next().done !== true) yield
    throw error
  } finally {
    if (isDone) transaction.commit()
    else finish(undo ?? transaction.undo())
  }
}
