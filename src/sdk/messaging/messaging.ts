import type { Time } from '../../base/io/index.ts'
import { createNodeEntropy } from '../../base/platform/index.ts'
import { QuorateError } from '../../base/util/index.ts'
import { callOverHttp, type RegistryCall, type RemoteRegistry } from '../../schemas/client/index.ts'
import { recordCompression } from '../../server/main/index.ts'
import {
  JobClient,
  type JobKeys,
  type JobPort,
  type Jobs,
  type JobsOptions,
  OpenJobs,
} from '../jobs/index.ts'
import {
  type BrokerRoute,
  KafkaLink,
  OpenTopic,
  type PendingCalls,
  type Topic,
  type TopicOptions,
  type TopicTransaction,
  type TopicTransactionOptions,
  TopicTransactions,
} from '../topics/index.ts'

/** The calls that use the Kafka protocol. */
export interface Messaging {
  /** A topic, which need not exist yet. */
  topic(name: string, options: TopicOptions<string> & { readonly format: 'text' }): Topic<string>
  topic(name: string, options: TopicOptions<Uint8Array> & { readonly format: 'bytes' }): Topic<Uint8Array>
  topic<Value = unknown>(name: string, options?: TopicOptions<Value>): Topic<Value>
  /**
   * Runs `work` once, and commits its records together with the progress of `options.consumer`: all or nothing. False: the group
   * has given the partitions to others meanwhile, and they get the records again. After the error `outcome-unknown` it may be
   * committed; after other errors, those of `work` included, it is not.
   */
  topicTransaction(
    work: (transaction: TopicTransaction) => unknown,
    options?: TopicTransactionOptions,
  ): Promise<boolean>
  /** A queue of background jobs. It needs a Quorate cluster. With a `format`, handlers get the data as that decodes it. */
  jobs<Data = unknown, Result = unknown, Progress = unknown>(
    name: string,
    options: JobsOptions<Data> & {
      readonly format: Exclude<JobsOptions<Data>['format'], 'json' | undefined>
    },
  ): Jobs<Data, Result, Progress, Data>
  jobs<Data = unknown>(name: string, options?: JobsOptions<Data>): Jobs<Data>
  jobs<Data, Result, Progress = unknown>(
    name: string,
    options: JobsOptions<Data> & { readonly results: true },
  ): Jobs<Data, Result, Progress>
}

/** The node or client whose calls these are. */
export interface MessagingOwner {
  route(): Promise<BrokerRoute>
  readonly registry?: RegistryCall | RemoteRegistry | undefined
  readonly calls: PendingCalls
  /** The key store, or undefined for a client of brokers. */
  readonly keys?: JobKeys | undefined
  readonly jobPort?: JobPort | undefined
  /** A `Time` whose timers do not keep the program alive. */
  readonly time: Time
}

/** Returns the calls and their shared link to the brokers. The owner has to close or end `link`. */
export function openMessaging(owner: MessagingOwner): {
  readonly messaging: Messaging
  readonly link: Pick<KafkaLink, 'close' | 'end'>
} {
  const link = new KafkaLink({
    ...owner,
    registry: typeof owner.registry === 'object' ? callOverHttp(owner.registry) : owner.registry,
    entropy: createNodeEntropy(),
    compression: recordCompression,
    warn: (text) => process.emitWarning(text, 'QuorateWarning'),
  })
  const transactions = new TopicTransactions(link)
  let jobClient: JobClient | undefined
  const jobs = (name: string, options?: unknown): OpenJobs => {
    const { jobPort, keys } = owner
    if (jobPort === undefined || keys === undefined)
      throw new QuorateError(
        'unimplemented',
        'a client of brokers has no jobs; connect to the members of a Quorate cluster',
      )
    jobClient ??= new JobClient(link, jobPort, keys)
    return new OpenJobs(jobClient, name, options)
  }
  const messaging: Messaging = {
    topicTransaction: (work, options) => transactions.run(work, options),
    topic: <Value>(name: string, options?: TopicOptions<Value>) => new OpenTopic(link, name, options),
    // The types of data and results are what the caller says.
    jobs: jobs as Messaging['jobs'],
  }
  return { messaging, link }
}
