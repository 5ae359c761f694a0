// SeaweedFS as an S3 server on loopback. WEED names its program, which conda-forge has in the package seaweedfs.
import { once } from 'node:events'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { createServer, request as httpRequest, type IncomingMessage, type ServerResponse } from 'node:http'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { after } from 'node:test'
import { CreateBucketCommand, PutObjectCommand, S3Client } from '@aws-sdk/client-s3'
import { eventually, Program } from '../../processes/harness.ts'
import { freePorts } from '../../support/ports.ts'
import { s3Environment } from '../../support/s3-environment.ts'

/** `busy`: status 503. `lost`: the request takes effect without a response. `cut`: the response breaks off. */
export type Fault = 'busy' | 'silent' | 'lost' | 'cut'

export interface Seaweed {
  readonly client: S3Client
  /** Decides what a proxy does to each request. */
  faultOf: (request: IncomingMessage) => Fault | undefined | Promise<undefined>
}

const host = '127.0.0.1'

/** Starts a server behind a proxy, and points this process and its children to that. Both end with the test file. */
export async function startSeaweed(): Promise<Seaweed> {
  const { client, port, stop } = await runSeaweed()
  const [proxyPort = 0] = await freePorts(1)
  Object.assign(process.env, s3Environment(proxyPort))
  const seaweed: Seaweed = { client, faultOf: () => undefined }
  const proxy = createServer(async (request, response) =>
    forward(request, response, port, await seaweed.faultOf(request)),
  )
  after(async () => {
    proxy.close().closeAllConnections()
    await stop()
  })
  await once(proxy.listen(proxyPort, host), 'listening')
  return seaweed
}

/** Starts a server with the bucket `backups`, and points this process and its children to it. */
export async function runSeaweed(): Promise<{ client: S3Client; port: number; stop(): Promise<void> }> {
  const directory = mkdtempSync(join(tmpdir(), 'seaweed-'))
  const ports = await freePorts(8)
  const [port = 0] = ports
  Object.assign(process.env, s3Environment(port))
  const identities = Object.entries({ writer: ['Admin'], reader: ['Read', 'List'] }).map(
    ([name, actions]) => ({
      name,
      actions,
      credentials: [{ accessKey: `hush-${name}`, secretKey: 'hush-secret' }],
    }),
  )
  writeFileSync(join(directory, 's3.json'), JSON.stringify({ identities }))
  const portFlags = ['s3', 'master', 'volume', 'filer'].flatMap((part, at) => [
    `-${part}.port=${ports[2 * at]}`,
    `-${part}.port.grpc=${ports[2 * at + 1]}`,
  ])
  const server = new Program(
    [
      ...[
        process.env.WEED ?? 'weed',
        `-logdir=${directory}`,
        'server',
        `-dir=${directory}`,
        '-master.telemetry=false',
      ],
      ...[`-ip=${host}`, `-ip.bind=${host}`, ...portFlags, '-s3.port.iceberg=0', '-master.peers=none'],
      ...['-s3', `-s3.config=${directory}/s3.json`, '-master.volumeSizeLimitMB=256', '-volume.max=256'],
      ...[`-s3.localSocket=${directory}/s3.sock`, `-filer.localSocket=${directory}/filer.sock`],
    ],
    { logPath: join(directory, 'log') },
  )
  const client = new S3Client({
    region: 'us-east-1',
    endpoint: `http://${host}:${port}`,
    forcePathStyle: true,
  })
  const stop = async (): Promise<void> => {
    server.kill()
    await server.ended()
    rmSync(directory, { recursive: true })
  }
  await eventually('bucket', () => client.send(new CreateBucketCommand({ Bucket: 'backups' })), 120_000)
  await eventually('volume', () =>
    client.send(new PutObjectCommand({ Bucket: 'backups', Key: 'first', Body: 'x' })),
  )
  return { client, port, stop }
}

function forward(
  request: IncomingMessage,
  response: ServerResponse,
  port: number,
  fault: Fault | undefined,
): void {
  if (fault === 'silent') return
  if (fault === 'busy') {
    request.resume().on('end', () => response.writeHead(503).end('<Error><Code>SlowDown</Code></Error>'))
    return
  }
  const { method, url: path, headers } = request
  const onward = httpRequest({ host, port, method, path, headers }, (answer) => {
    response.writeHead(answer.statusCode ?? 0, answer.headers)
    if (fault === undefined) answer.pipe(response)
    else {
      answer.resume()
      if (fault === 'cut') response.write('<', () => response.destroy())
      else response.destroy()
    }
  })
  request.pipe(onward).on('error', () => response.destroy())
}
