import type { TopicBroker } from '../../../kafka/broker/index.ts'
import type { Group } from '../../../replication/groups/index.ts'
import { impatientPromises, type Violation } from '../checkers/index.ts'

/**
 * Checks that the batches of a Produce request are stored in the term in which their broker took them. A batch that is proposed
 * again can follow later ones of its connection, but clients see that only if its leader steps down between two given turns.
 */
export class ProduceTerms {
  readonly violations: Violation[] = []
  /** The server whose broker is proposing such batches right now. */
  #producing: string | undefined

  observeBroker(broker: TopicBroker, server: string): void {
    const append = broker.append.bind(broker)
    broker.append = (appends, timeoutMs) => {
      this.#producing = server
      const results = append(appends, timeoutMs)
      this.#producing = undefined
      return results
    }
  }

  observeGroup<Result>(group: Group<Result>): void {
    const propose = group.propose.bind(group)
    group.propose = (command, options) => {
      const [server, takenIn] = [this.#producing, group.term]
      const proposed = propose(command, options)
      if (server === undefined) return proposed
      const check = ({ term }: { term: number }): void => {
        const facts = `${server} took a batch in term ${takenIn}, which was stored in term ${term}`
        if (term !== takenIn) this.violations.push({ promise: impatientPromises.deposed, facts })
      }
      proposed.then(check, () => undefined)
      return proposed
    }
  }
}
