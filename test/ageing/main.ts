// Tests that a cluster does not grow with its age: `npm run suite -- ageing --help`.
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { mkdirSync, mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join, resolve } from 'node:path'
import { installClients } from '../clients/redis/install.ts'
import { Arguments } from '../support/arguments.ts'
import { missingTools } from '../support/missing.ts'
import { killTree, processTree } from '../support/processes.ts'
import { nodeNames, type Plan, retentionSecondsOf } from './plan.ts'
import type { Order } from './run.ts'

const usage = `npm run suite -- ageing [--short] [--minutes N] [--volume N] [--turnovers N] [--restart A,B] [--set NAME=VALUE,...]
  Three nodes of the production recipe serve a constant amount of live data, with shortened retentions. Their memory, disk, open
  files and restart time, and the size of their backup, may be at most 1.1 times as large in the last quarter as in the second.
  No acknowledged write may be missing, also after a restore. Needs root, iproute2 and npm. WEED names the program of SeaweedFS.
  --short      ten minutes, in which the clients write 3 times a volume of 320 MiB. It allows 1.3 times as much,
               and judges restarts by their CPU time
  --minutes    default 120
  --volume     MiB of memory for the data of each node; default 512. The store takes up to 40 times as much in TMPDIR
  --turnovers  how often the clients write the size of a volume; default 20
  --restart    the nodes that restart in turn; default n3. The memory and files of the others are judged
  --set        variables for the nodes. With QUORATE_AUTO_COMPACTION_RETENTION=0, the run must fail
  --results    the directory for the samples and the logs; default: a new one in .cache/ageing`

const forms = {
  long: { minutes: 120, volume: 512, turnovers: 20, growthMax: 1.1, restartMeasure: 'restart time' },
  // Its second quarter begins while heaps and caches still fill. A quarter has only four restarts, and the speed of shared cores
  // changes by a factor of two between them, so their times would say more about the machine than about the node.
  short: { minutes: 10, volume: 320, turnovers: 3, growthMax: 1.3, restartMeasure: 'restart work' },
} as const

async function main(): Promise<number> {
  const options = new Arguments(usage)
  const plan = readPlan(options)
  const results = resolve(options.text('results', join('.cache/ageing', new Date().toISOString())))
  options.refuseUnknown()
  const missing = missingTools(['ip', 'mount'])
  if (missing.length > 0) {
    console.error(`missing here: ${missing.join(', ')}`)
    return 3
  }

  mkdirSync(results, { recursive: true })
  const scratch = mkdtempSync(join(tmpdir(), 'quorate-ageing-'))
  const interrupt = new AbortController()
  for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP']) process.on(signal, () => interrupt.abort())
  try {
    console.log(`retentions of ${retentionSecondsOf(plan)} s; the samples and the logs are in ${results}`)
    return await runApart({ plan, scratch, results, redisClients: installClients(scratch) }, interrupt.signal)
  } finally {
    rmSync(scratch, { recursive: true, force: true, maxRetries: 10 })
  }
}

function readPlan(options: Arguments): Plan {
  const form = options.flag('short') ? forms.short : forms.long
  const restarted = options.choices('restart', nodeNames, 'n3')
  if (nodeNames.every((name) => restarted.includes(name)))
    options.fail('a restart hides a leak, so one node must stay')
  return {
    durationMs: 60_000 * options.number('minutes', form.minutes),
    volumeBytes: 1024 * 1024 * options.number('volume', form.volume),
    turnovers: options.number('turnovers', form.turnovers),
    growthMax: form.growthMax,
    restarted,
    restartMeasure: form.restartMeasure,
    variables: Object.fromEntries(options.list('set', '').map((pair) => pair.split(/=(.*)/))),
  }
}

/** In namespaces of its own. The kernel removes its processes, addresses and volumes, however this process ends. */
async function runApart(order: Order, interrupt: AbortSignal): Promise<number> {
  const apart = ['--pdeathsig=KILL', 'unshare', '--net', '--pid', '--mount-proc', '--kill-child']
  const command = [process.execPath, join(import.meta.dirname, 'run.ts'), JSON.stringify(order)]
  const env = { ...process.env, TMPDIR: order.scratch }
  const child = spawn('setpriv', [...apart, ...command], { stdio: 'inherit', env })
  // `unshare` ends when all processes in the namespace have, so that none writes while the files are removed.
  interrupt.addEventListener('abort', () => {
    const first = child.pid === undefined ? undefined : processTree(child.pid)[1]
    if (first === undefined) child.kill('SIGKILL')
    else killTree(first)
  })
  const [code] = (await once(child, 'exit')) as [number | null]
  return interrupt.aborted ? 130 : (code ?? 1)
}

process.exit(await main())
