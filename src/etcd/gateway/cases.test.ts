// The gateway as clients see it. The cases also run against a real etcd (tools/compare-with-etcd.ts).
import { after } from 'node:test'
import { openEtcdApi } from '../../../test/support/etcd-api.ts'
import { openTestCore } from '../../../test/support/etcd-core.ts'
import { createGatewayCaseHandler } from '../../../test/support/gateway-cases.ts'
import { startTestGateway } from '../../../test/support/gateway-server.ts'
import { runTestdata } from '../../../test/support/testdata.ts'

const stops: (() => Promise<void>)[] = []
after(() => Promise.all(stops.map((stop) => stop())))

/** Client and server share one thread, so messages arrive before the responses to some more requests. */
async function settle(url: string): Promise<void> {
  for (let i = 0; i < 5; i++) await (await fetch(`${url}/other`)).text()
}

runTestdata('src/etcd/gateway/testdata', () =>
  createGatewayCaseHandler(async () => {
    const { services } = openEtcdApi(openTestCore())
    const { url } = await startTestGateway({ after: (stop) => stops.push(stop) }, services)
    return url
  }, settle),
)
