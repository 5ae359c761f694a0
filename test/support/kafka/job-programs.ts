// Programs with the job queue `mail`, each on a simulated machine of its own.
import { type Jobs, OpenJobs } from '../../../src/sdk/jobs/index.ts'
import { type KeysOfProgram, keysOf } from './program-keys.ts'
import { TopicProgram } from './topic-programs.ts'
import type { WiredBrokers } from './wired-brokers.ts'

export class JobProgram<Data> extends TopicProgram {
  readonly keys: KeysOfProgram
  readonly jobs: Jobs<Data>

  /** All programs begin with the same wall clock. */
  constructor(cluster: WiredBrokers, name: string, seed = 1) {
    super(
      cluster,
      name,
      [...name].reduce((sum, letter) => (31 * sum + letter.charCodeAt(0)) % 2 ** 31, seed),
    )
    this.machine.clock.setWall(1_700_000_000_000 + cluster.scheduler.now)
    this.keys = keysOf(cluster, this.link)
    Object.assign(this.link, { keys: this.keys })
    this.jobs = new OpenJobs<Data>(this.link, 'mail', undefined, this.keys)
  }

  /** The same queue with the option `results`. */
  withResults<Result, Progress = unknown>(): Jobs<Data, Result, Progress> {
    return new OpenJobs<Data, Result, Progress>(this.link, 'mail', { results: true }, this.keys)
  }
}
