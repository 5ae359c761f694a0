import type { Task, TaskOptions } from './contract.ts'
import { ShuffleTask } from './shuffle-task.ts'
import { SourceTask } from './source-task.ts'

/** Creates a task, which continues from the state in its store. Error `format-unsupported`. */
export function createTask(options: TaskOptions): Task {
  const { stage } = options
  return stage.kind === 'source' ? new SourceTask(options, stage) : new ShuffleTask(options, stage)
}
