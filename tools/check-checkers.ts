// Tests the checkers of histories on random histories of up to 7 calls. Some are correct and some are not; calls overlap, touch
// or have unknown outcomes. Each checker must agree with a search through all orders. Exit code 1: two verdicts differ.
//   npm run suite -- checkers --histories 100000 --from 1
import { Arguments } from '../test/support/arguments.ts'
import { compareCheckers } from '../test/support/simulator/compare-checkers.ts'

const usage = `npm run suite -- checkers [options]
  --histories 100000   random histories to test the checkers with
  --from 1             seed of the first one`
const options = new Arguments(usage)
const count = options.number('histories', 100_000)
const from = options.number('from', 1)
options.refuseUnknown()
if (count < 1) options.fail('--histories must be at least 1')
const { checkers, disagreements, unknown, overlapping } = compareCheckers(from, count)
for (const { checker, accepted, rejected } of checkers) {
  console.log(`${checker}: accepted ${accepted}  rejected ${rejected}`)
}
for (const line of disagreements.slice(0, 20)) console.log(line)
const seconds = (process.cpuUsage().user / 1e6).toFixed(1)
console.log(
  `histories ${count} from seed ${from}  with unknown outcomes ${unknown}  with overlapping calls ${overlapping}` +
    `  disagreements ${disagreements.length}  processor ${seconds} s`,
)
const isVacuous = checkers.some(({ accepted, rejected }) => accepted === 0 || rejected === 0)
if (disagreements.length > 0 || isVacuous) process.exitCode = 1
