import type { JobsOptions } from '../jobs/index.ts'
import type { Messaging, MessagingOwner } from '../messaging/index.ts'
import type { TopicOptions } from '../topics/index.ts'
import type { Holdings } from './holdings.ts'
import { loadMessaging } from './lazy.cjs'

/** Returns the calls for topics and jobs. The first such call loads their code. */
export function lazyMessaging(owner: MessagingOwner, holdings: Holdings): Messaging {
  let opened: Messaging | undefined
  const open = (): Messaging => {
    if (opened === undefined) {
      const { messaging, link } = loadMessaging().openMessaging(owner)
      holdings.link(link)
      opened = messaging
    }
    return opened
  }
  return {
    topicTransaction: (work, options) => open().topicTransaction(work, options),
    topic: <Value>(name: string, options?: TopicOptions<Value>) => open().topic(name, options),
    jobs: ((name: string, options?: JobsOptions<unknown>) => open().jobs(name, options)) as Messaging['jobs'],
  }
}
