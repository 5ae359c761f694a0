// The clients of Redis that the tests run.
import { execFileSync } from 'node:child_process'
import { cpSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'

const packages = [
  ...['ioredis@6.2.0', 'redis@6.4.0'],
  ...['express@5.3.0', 'express-session@1.19.0', 'connect-redis@11.0.0'],
  ...['socket.io@4.8.4', 'socket.io-client@4.8.4', '@socket.io/redis-adapter@8.3.0'],
  ...['rate-limiter-flexible@11.6.2', 'redlock@4.2.0', 'bottleneck@2.19.5', 'bullmq@6.9.0'],
  ...['express-rate-limit@8.7.6', 'rate-limit-redis@6.0.1'],
]

/** Returns a directory with the packages and the programs that use them: REDIS_CLIENTS, or else this one. */
export function installClients(directory: string): string {
  const project = process.env.REDIS_CLIENTS ?? directory
  if (process.env.REDIS_CLIENTS === undefined) {
    writeFileSync(join(project, 'package.json'), '{ "private": true }')
    const options = ['--no-audit', '--no-fund', '--ignore-scripts', '--prefer-offline']
    execFileSync('npm', ['install', ...options, ...packages], { cwd: project, stdio: 'inherit' })
  }
  cpSync(join(import.meta.dirname, 'programs'), join(project, 'programs'), { recursive: true })
  return project
}
