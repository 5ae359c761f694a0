# A client of ../sentinel.ts, and the job of its worker.
require 'sidekiq'

Redis.silence_deprecations = true
$stdout.sync = true
sentinels = ENV['SENTINEL_PORTS'].split(',').map do |port|
  { host: '127.0.0.1', port: port.to_i, username: 'finder', password: 'paper' }
end
Sidekiq.redis = {
  url: 'rediss://shop:pencil@orders', sentinels: sentinels, role: :master, ssl_params: { ca_file: ENV['CA_FILE'] }
}

class Note
  include Sidekiq::Worker

  def perform(number)
    Sidekiq.redis { |redis| redis.sadd(ENV['DONE_KEY'], [number]) }
  rescue StandardError
    sleep 0.05
    retry
  end
end

if $PROGRAM_NAME == __FILE__
  (1..).each do |number|
    Note.perform_async(number)
    puts "acknowledged #{number}"
  rescue StandardError => e
    puts e.inspect
  ensure
    sleep 0.05
  end
end
