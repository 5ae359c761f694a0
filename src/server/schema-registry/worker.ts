// The program of the thread that parses schemas. Its first message says that it has loaded.
import { parentPort } from 'node:worker_threads'
import type { ParserRequest } from '../../schemas/registry/index.ts'
import { answer } from './answers.ts'

parentPort?.on('message', (request: ParserRequest) => parentPort?.postMessage(answer(request)))
parentPort?.postMessage({})
