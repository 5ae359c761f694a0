// A worker of the program for orders: streams-worker.ts BROKERS DIRECTORY SESSION_MS. SIGTERM stops it.
import { connect } from '../../src/index.ts'
import { startWorker } from '../../src/streams.ts'
import { orderProgram } from '../support/kafka/order-program.ts'

const [brokers = '', stateDirectory, sessionMs] = process.argv.slice(2)
const client = connect({ brokers })
process.once('SIGTERM', () => void client.close())
await startWorker(client, orderProgram(Infinity), { stateDirectory, sessionMs: Number(sessionMs) })
process.send?.('started', () => process.disconnect?.())
