import { connectionHelp, jsonHelp } from '../shared/connection-help.ts'

export const jobsHelp: string = `Shows and repairs the job queues of quorate.jobs.

Usage:
  quorate jobs list                       each queue with its counts, and the age of its oldest pending job
  quorate jobs describe QUEUE             the same for one queue, with its rate limit and its schedules
  quorate jobs dead QUEUE [--stacks]      its dead letters with their errors
  quorate jobs retry QUEUE [ID...]        add these dead letters to the queue again
  quorate jobs delete QUEUE [ID...]       delete these dead letters
  quorate jobs pause QUEUE
  quorate jobs resume QUEUE
  quorate jobs get QUEUE ID               the status of a job that was added with this id
  quorate jobs cancel QUEUE ID

dead:
  --stacks
        Also print the data of each job, and the stacks of its error and its causes

retry, delete:
  --all
        Take all dead letters

${jsonHelp}${connectionHelp(10)}`
