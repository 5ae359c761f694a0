// Servers that do only the unavoidable work: they read a request, write and sync it, and reply. They check nothing and have no
// state machine, so they show what Node, the disk and the load tool leave for a real server.
// main.ts PROTOCOL PORT [DIRECTORY [FOLLOWER_PORT...]]; without a directory, a Redis server does not even write.
import { mkdirSync } from 'node:fs'
import { createServer, type Socket } from 'node:net'
import { join } from 'node:path'
import { serveEtcd } from './etcd.ts'
import { KafkaServer } from './kafka.ts'
import { Leadership } from './leadership.ts'
import { connectTo, host, Log, LogFile, serveLeader } from './log.ts'
import { serveRedis } from './redis.ts'

const [protocol, port, directory, ...followerPorts] = process.argv.slice(2)

async function handlerOf(): Promise<(socket: Socket) => void> {
  if (directory === undefined) return (socket) => serveRedis(socket)
  mkdirSync(directory, { recursive: true })
  const file = new LogFile(join(directory, 'ring'), 'ring')
  if (protocol === 'follower') return (socket) => serveLeader(socket, file)
  const connectAll = (): Promise<Socket[]> => Promise.all(followerPorts.map(Number).map(connectTo))
  const log = new Log(file, await connectAll())
  if (protocol === 'etcd') return (socket) => serveEtcd(socket, log)
  if (protocol === 'redis') {
    const leadership = followerPorts.length === 0 ? undefined : new Leadership(await connectAll())
    return (socket) => serveRedis(socket, log, leadership)
  }
  const kafka = new KafkaServer(log, directory, Number(port))
  return (socket) => kafka.serve(socket)
}

createServer({ noDelay: true, pauseOnConnect: true }, await handlerOf()).listen(Number(port), host)
