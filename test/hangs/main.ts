// Tests real clients while nodes hang and are cut off: `npm run suite -- hangs --help`.
import { mkdirSync } from 'node:fs'
import { join } from 'node:path'
import { SeededRandom } from '../../src/base/util/index.ts'
import { Arguments } from '../support/arguments.ts'
import { Laboratory } from '../support/laboratory.ts'
import { missingTools } from '../support/missing.ts'
import { type Client, clients } from './clients.ts'
import { clientPlace } from './hosts.ts'
import { deckOf, drawFaults, faultKinds } from './plan.ts'
import { run } from './run.ts'

const clientNames = clients.map(({ name }) => name)

const usage = `npm run suite -- hangs [--hangs N] [--seed S] [--clients A,B] [--processes off,on] [--faults A,B] [--keep]
  Real clients write and read at three nodes, of which one at a time hangs or is cut off for 1 to 15 s. No acknowledged write may
  be lost, undone or reordered, no client may get a fatal error, all must go on after each fault, and leases and TTLs must end.
  Needs root with iproute2 and kcat, and Java, Maven, Go and pip for the clients. TEST_PROGRAM names a build of Quorate.
  --hangs N    faults in all, of about ten seconds each. Default: each kind once for each node, leader and role process
  --seed S     decides the faults, but not their timing. Default: from the time
  --clients    default ${clientNames.join()}
  --processes  a cluster without role processes, one with them, or one after the other, which is the default
  --faults     default ${faultKinds.join()}
  --keep       keep logs, events and data also without a violation`

async function main(): Promise<number> {
  const options = new Arguments(usage)
  const names = options.choices('clients', clientNames)
  const modes = options.choices('processes', ['off', 'on'])
  const kinds = options.choices('faults', faultKinds)
  const decks = modes.map((mode) => ({ mode, deck: deckOf(mode === 'on', kinds) }))
  const cards = decks.flatMap(({ deck }) => deck).length
  const hangs = options.number('hangs', cards)
  const seed = options.number('seed', Date.now() % 1_000_000)
  const keepsFiles = options.flag('keep')
  options.refuseUnknown()
  if (hangs < modes.length) options.fail('--hangs needs a fault for each cluster')
  const missing = missingTools(['ip', 'kcat'])
  if (missing.length > 0) {
    console.error(`missing here: ${missing.join(', ')}`)
    return 3
  }

  const laboratory = new Laboratory(clientPlace + 1)
  const chosen = clients.filter(({ name }) => names.includes(name))
  const commands = new Map(chosen.map((client) => [client, install(client, laboratory.directory)]))
  let left = hangs
  let hasFailed = false
  for (const [i, { mode, deck }] of decks.entries()) {
    const count = i === decks.length - 1 ? left : Math.round((hangs * deck.length) / cards)
    left -= count
    console.log(`${count} faults with --processes ${mode} --seed ${seed}`)
    const faults = drawFaults(new SeededRandom(seed), deck, count)
    const violations = await run({ laboratory, hasProcesses: mode === 'on', faults, commands, keepsFiles })
    for (const violation of violations) console.log(`VIOLATION ${violation}`)
    hasFailed ||= violations.length > 0
  }
  console.log(hasFailed ? `violations with seed ${seed}` : `${hangs} faults, no violation`)
  return hasFailed ? 1 : 0
}

function install(client: Client, root: string): string[] {
  const directory = join(root, client.name)
  mkdirSync(directory)
  return client.install(directory)
}

process.exit(await main())
