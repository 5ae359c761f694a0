// Programs with the job queue `mail`, each on a simulated machine of its own.
import { type JobClient, type Jobs, OpenJobs } from '../../../src/sdk/jobs/index.ts'
import { TopicProgram } from '../kafka/topic-programs.ts'
import type { WiredBrokers } from '../kafka/wired-brokers.ts'
import { connectJobs, type KeysOfProgram } from './program-keys.ts'
import { ProgramLine } from './program-line.ts'

/** A queue whose data is the same after JSON. */
export type PlainJobs<Data, Result = unknown, Progress = unknown> = Jobs<Data, Result, Progress, Data>

export class JobProgram<Data> extends TopicProgram {
  readonly line: ProgramLine
  readonly keys: KeysOfProgram
  readonly client: JobClient
  readonly jobs: PlainJobs<Data>

  /** All programs begin with the same wall clock. */
  constructor(cluster: WiredBrokers, name: string, seed = 1) {
    super(
      cluster,
      name,
      [...name].reduce((sum, letter) => (31 * sum + letter.charCodeAt(0)) % 2 ** 31, seed),
    )
    const { machine, link } = this
    machine.clock.setWall(1_700_000_000_000 + cluster.scheduler.now)
    this.line = new ProgramLine({
      name,
      time: link.time,
      entropy: link.entropy,
      network: cluster.network,
      isAlive: () => machine.isRunning,
      nodes: () => cluster.nodes.filter((node) => node.machine.isRunning && !node.name.startsWith('d')),
    })
    ;({ client: this.client, keys: this.keys } = connectJobs(link, this.line))
    this.jobs = this.queue('mail')
  }

  queue<Other = Data, Result = unknown>(name: string, results = false): PlainJobs<Other, Result> {
    return new OpenJobs(this.client, name, { results }) as unknown as PlainJobs<Other, Result>
  }

  /** The same queue with the option `results`. */
  withResults<Result, Progress = unknown>(): PlainJobs<Data, Result, Progress> {
    return this.queue('mail', true) as PlainJobs<Data, Result, Progress>
  }
}
