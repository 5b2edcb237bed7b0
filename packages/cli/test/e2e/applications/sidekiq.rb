# A producer and a worker. See ../kvstore-applications.test.ts for what it prints.
$stdout.sync = true
# A warning for each job would bury the errors that explain a failure.
Redis.silence_deprecations = true
# On a slow machine, a switchover can outlast the default of five seconds. Sidekiq would then send its commands again.
Sidekiq.configure_server { |config| config.redis = { network_timeout: 30 } }

class NumberedJob
  include Sidekiq::Worker

  def perform(number)
    print "ran #{number}\n"
  end
end

Sidekiq.error_handlers << proc { |error| print "failed #{error.inspect}\n" }

Sidekiq.on(:startup) do
  Thread.new do
    (1..).each do |number|
      sleep 0.2
      NumberedJob.perform_async(number)
      print "sent #{number}\n"
    rescue => error
      print "failed #{error.inspect}\n"
    end
  end
end
