import { connectionHelp, jsonHelp } from '../shared/connection-help.ts'

export const jobsHelp: string = `Shows, steers and repairs the job queues of quorate.jobs.

Usage:
  quorate jobs list                       each queue with its jobs by state, and the age of the oldest that waits or runs
  quorate jobs describe QUEUE             the same for one queue, with its limits and its schedules
  quorate jobs stats                      each queue with its unfinished jobs and its workers
  quorate jobs keys QUEUE                 the keys with the most waiting jobs
  quorate jobs waiting QUEUE              its jobs that are due, by priority and arrival
  quorate jobs running QUEUE              those that workers have, with their progress
  quorate jobs delayed QUEUE              those that wait for their time or their next attempt
  quorate jobs sleeping QUEUE             those that sleep, or wait for an event or for children
  quorate jobs finished QUEUE             those whose status is kept, with their results
  quorate jobs cancelled QUEUE
  quorate jobs dead QUEUE [--stacks]      its dead letters with their errors
  quorate jobs retry QUEUE [ID...]        add these dead letters to the queue again
  quorate jobs delete QUEUE [ID...]       delete these dead letters
  quorate jobs drain QUEUE                remove the waiting jobs
  quorate jobs obliterate QUEUE           delete the queue with all its jobs and schedules, and its topic
  quorate jobs pause QUEUE
  quorate jobs resume QUEUE
  quorate jobs concurrency QUEUE LIMIT    the most jobs that all workers run at a time, or "none"
  quorate jobs show QUEUE ID              a job with its whole data, steps, children, failed attempts and result
  quorate jobs children QUEUE ID STEP     all children that a step has added, with their outcomes
  quorate jobs get QUEUE ID               the status of a job, with its progress and its result
  quorate jobs wait QUEUE ID              its status after each change; the exit code is 0 if it has finished
  quorate jobs postpone QUEUE ID --for TIME
  quorate jobs cancel QUEUE ID

A queue is "stalled" if jobs or schedules are due and it has no worker.

waiting, running, delayed, sleeping, finished, cancelled, dead, children, keys:
  --limit COUNT
        Print at most this many. Default: all jobs, or 20 keys

drain:
  --delayed
        Also remove the delayed and the sleeping jobs
  --finished
        Remove the finished and the cancelled jobs instead, which frees their ids and their share of the quota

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
