# Sidekiq. Run as a program, it is the client of the workers that require it. It reads REDIS_URL itself.
require 'sidekiq'
require 'sidekiq/api'

Redis.silence_deprecations = true
Sidekiq.options[:poll_interval_average] = 0.2

class Note
  include Sidekiq::Worker

  def perform(text)
    Sidekiq.redis { |redis| redis.rpush('sidekiq runs', text) }
  end
end

class Hopeless
  include Sidekiq::Worker
  sidekiq_options retry: 0

  def perform
    raise 'hopeless'
  end
end

def expect(actual, wanted)
  raise "#{actual.inspect} is not #{wanted.inspect}" unless actual == wanted
end

def next_run
  Sidekiq.redis { |redis| redis.blpop('sidekiq runs', timeout: 120) }.last
end

if $PROGRAM_NAME == __FILE__
  texts = (1..50).map(&:to_s)
  Note.perform_bulk(texts.map { |text| [text] })
  expect(texts.map { next_run }.sort, texts.sort)
  # Both workers poll the schedule, and only one may move the job.
  Note.perform_in(0.5, 'scheduled')
  expect(next_run, 'scheduled')
  Hopeless.perform_async
  # The caller ends the program if this takes too long.
  sleep 0.05 until Sidekiq::DeadSet.new.size == 1 && Sidekiq::ProcessSet.new.size == 2
  Note.perform_async('last')
  expect(next_run, 'last')
  expect([Sidekiq::Queue.new.size, Sidekiq::ScheduledSet.new.size], [0, 0])
end
