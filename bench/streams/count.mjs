// Counts the paid orders of each customer and minute. Arguments: brokers, input, output, state directory, commit interval.
import { connect } from 'quorate'
import { program, startWorker } from 'quorate/streams'

const [brokers, input, output, stateDirectory, commitMs] = process.argv.slice(2)
let hasStarted = false
const counting = program(output)
counting
  .stream(input, { delayMs: 5_000 })
  .filter((order) => {
    if (!hasStarted) console.log('started')
    hasStarted = true
    return order.cents > 0
  })
  .groupBy()
  .window({ sizeMs: 60_000 })
  .count()
  .map(({ startMs, value }) => `${startMs} ${value}`)
  .to(output, { format: 'text' })
const options = { stateDirectory, commitIntervalMs: Number(commitMs) }
await (await startWorker(connect({ brokers: brokers.split(',') }), counting, options)).done
