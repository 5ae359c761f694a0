// Does numbered jobs, one after the other. Any number of runners can be started: one works, and another one continues when it
// dies.
import { hostname } from 'node:os'
import { setTimeout as sleep } from 'node:timers/promises'
import { connect } from 'quorate'

const name = process.argv[2] ?? `${hostname()}-${process.pid}`
const client = connect(process.env.QUORATE_ENDPOINTS ?? '127.0.0.1:2379,127.0.0.1:22379,127.0.0.1:32379')

for (;;) {
  console.log(name, 'waits')
  await using leadership = await client.elect('job-runner', name, { ttlSeconds: 3 })
  console.log(name, 'works with the fencing token', leadership.fencingToken)
  while (leadership.isHeld) {
    const done = await client.get('/jobs/done')
    const job = Number(new TextDecoder().decode(done?.value) || 0) + 1
    await sleep(200) // This is the work. What it changes elsewhere should check the fencing token.
    // The job counts as done only if this program still leads. Otherwise its successor does the job again.
    const { succeeded } = await client.transaction({
      compare: [leadership.condition],
      success: [{ kind: 'put', key: '/jobs/done', value: String(job) }],
    })
    if (succeeded) console.log(name, 'has done job', job)
  }
}
