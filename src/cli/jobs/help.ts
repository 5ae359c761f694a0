import { connectionHelp, jsonHelp } from '../shared/connection-help.ts'

export const jobsHelp: string = `Shows, steers and repairs the job queues of quorate.jobs.

Usage:
  quorate jobs list                       each queue with its counts, and the age of its oldest pending job
  quorate jobs describe QUEUE             the same for one queue, with its limits and its schedules
  quorate jobs stats                      each queue with its waiting, running and overdue jobs, and its workers
  quorate jobs waiting QUEUE              its jobs that are due, in the order in which workers take them
  quorate jobs running QUEUE              those that workers have, with their progress
  quorate jobs delayed QUEUE              those that wait for their time or their next attempt
  quorate jobs dead QUEUE [--stacks]      its dead letters with their errors
  quorate jobs retry QUEUE [ID...]        add these dead letters to the queue again
  quorate jobs delete QUEUE [ID...]       delete these dead letters
  quorate jobs drain QUEUE [--delayed]    remove the jobs that wait
  quorate jobs obliterate QUEUE           delete the queue with all its jobs, statuses and schedules
  quorate jobs pause QUEUE
  quorate jobs resume QUEUE
  quorate jobs concurrency QUEUE LIMIT    the most jobs that all workers run at a time, or "none"
  quorate jobs get QUEUE ID               the status of a job, with its progress and its result
  quorate jobs wait QUEUE ID              its status after each change; the exit code is 0 if it has finished
  quorate jobs postpone QUEUE ID --for TIME
  quorate jobs cancel QUEUE ID

A queue is "stalled" if jobs or schedules are due and it has no worker.

waiting, running, delayed:
  --limit COUNT
        Print at most this many. Default: all

drain:
  --delayed
        Also remove the delayed jobs

postpone:
  --for TIME
        The job does not start before this time has passed, such as 10m

dead:
  --stacks
        Also print the data of each job, and the stacks of its error and its causes

retry, delete:
  --all
        Take all dead letters

${jsonHelp}${connectionHelp(10)}`
