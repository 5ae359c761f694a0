// The rules about what one node has tried: to serve, to reach others, and to keep its processes running.
import type { CheckedNode, Checkup, Finding, NodeFacts } from './contract.ts'

type Own = Omit<Finding, 'nodes'>

const minuteMs = 60_000
/** A restart is reported for this long, as by the alert QuorateProcessRestarts. */
const restartShownMs = 60 * minuteMs
/** `note` is Kafka's default timeout. A stream engine can keep a transaction open for some minutes, between checkpoints. */
const transactionMsMax = { note: minuteMs, warning: 10 * minuteMs }
/** Prometheus asks once a minute by default. */
const unscrapedMsMax = 90_000

export function serviceFindings({ name, facts }: CheckedNode, checkup: Checkup): Finding[] {
  if (typeof facts === 'string') return []
  const own = [
    ...aboutReadiness(facts, checkup),
    ...aboutDegradation(facts),
    ...aboutPeers(facts),
    ...aboutRestarts(facts),
    ...aboutProvider(facts),
    ...aboutWebhooks(facts),
    ...aboutTransactions(facts),
    ...aboutRestores(facts),
    ...aboutScrapes(facts),
  ]
  return own.map((finding) => ({ ...finding, nodes: [name] }))
}

/** Without a leader, no node is ready, and another rule says why. */
function* aboutReadiness({ failedChecks = [] }: NodeFacts, { hasLeader }: Checkup): Iterable<Own> {
  if (!hasLeader || failedChecks.length === 0) return
  yield {
    level: 'warning',
    check: 'not-ready',
    problem: `/readyz says: ${failedChecks.join('; ')}.`,
    remedy: 'Restart no other node meanwhile. docs/operate/monitoring.md has the remedy for each check.',
  }
}

function* aboutDegradation({ sickness = [] }: NodeFacts): Iterable<Own> {
  if (sickness.length === 0) return
  yield {
    level: 'warning',
    check: 'sick',
    problem: `The node gives up its leaderships if others are well. The cause is ${sickness.join(', ')}.`,
    remedy:
      'Restart no other node meanwhile. docs/operate/monitoring.md explains each cause, under "A sick node".',
  }
}

function* aboutPeers({ unreached = [] }: NodeFacts): Iterable<Own> {
  for (const { name, urls, cause } of unreached)
    yield {
      level: 'error',
      check: 'peer-unreachable',
      problem: `The node cannot connect to ${name} at ${urls.join(', ')}, although that runs: ${cause}.`,
      remedy:
        'Open that port to all nodes, its own included. With TLS, the log of the other side has the cause.',
    }
}

function* aboutRestarts({ restarts = [], wallMs }: NodeFacts): Iterable<Own> {
  for (const { process, count, lastMs, cause } of restarts) {
    if (wallMs - lastMs >= restartShownMs) continue
    const times = count === 1 ? 'once' : `${count} times`
    yield {
      level: 'warning',
      check: 'process-restarts',
      problem: `The process ${process} was restarted ${times} since the start of the node. Within the last hour, ${cause}.`,
      remedy:
        'Read the log before process-ended. After SIGKILL, look for process-stuck, and for a lack of memory.',
    }
  }
}

function* aboutProvider({ providerProblem }: NodeFacts): Iterable<Own> {
  if (providerProblem === undefined) return
  yield {
    level: 'warning',
    check: 'oidc-provider',
    problem: `The node cannot fetch the keys of the identity provider: ${providerProblem}.`,
    remedy:
      'Check --oidc-issuer and the way to it. Until then, a restart or a new key makes the node refuse tokens.',
  }
}

function* aboutWebhooks({ failingWebhooks = [] }: NodeFacts): Iterable<Own> {
  for (const { name, problem } of failingWebhooks)
    yield {
      level: 'warning',
      check: 'webhook',
      problem: `The webhook ${name} fails: ${problem}.`,
      remedy: `Repair its endpoint, or pause it. "quorate webhook describe ${name}" shows what waits.`,
    }
}

function* aboutTransactions({ transactions = [] }: NodeFacts): Iterable<Own> {
  for (const { transactionalId, topics, ageMs } of transactions) {
    if (ageMs <= transactionMsMax.note) continue
    const age = `The transaction of ${transactionalId} began ${Math.floor(ageMs / 1_000)} s ago`
    yield {
      level: ageMs > transactionMsMax.warning ? 'warning' : 'note',
      check: 'transaction',
      problem: `${age}, and consumers of committed records wait for it in ${topics.join(', ')}.`,
      remedy:
        'Restart its producer with the same transactional.id, which aborts it. Lower its transaction.timeout.ms.',
    }
  }
}

function* aboutRestores({ unfinishedRestores = [] }: NodeFacts): Iterable<Own> {
  for (const topic of unfinishedRestores)
    yield {
      level: 'warning',
      check: 'unfinished-restore',
      problem: `The restore of the topic ${topic} has not ended, so its clients wait.`,
      remedy: 'If "quorate backup restore-part" no longer runs, run it again, or delete the topic.',
    }
}

function* aboutScrapes({ unscrapedMs = 0 }: NodeFacts): Iterable<Own> {
  if (unscrapedMs <= unscrapedMsMax) return
  yield {
    level: 'note',
    check: 'not-scraped',
    problem: `Nobody has read /metrics for over ${unscrapedMsMax / 1_000} s, so alerts cannot tell what fails there.`,
    remedy:
      'Check that Prometheus runs, has the node among its targets, and reaches its --listen-metrics-urls.',
  }
}
