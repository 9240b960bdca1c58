# An application with Sidekiq: `sidekiq -r sidekiq_app.rb` works, and this program adds jobs.

require 'erb'
require 'json'
require 'sidekiq'

CONFIG = JSON.parse(ENV.fetch('JOBS'))
url = "redis://#{CONFIG['username']}:#{ERB::Util.url_encode(CONFIG['password'])}@#{CONFIG['host']}:#{CONFIG['port']}/1"
Sidekiq.configure_client { |config| config.redis = { url: url } }
Sidekiq.configure_server do |config|
  config.redis = { url: url }
  config.average_scheduled_poll_interval = 1 unless CONFIG['defaults']
end

def say(what, about)
  $stdout.syswrite("\n#{what} #{about}\n")
end

# Work is what jobs do.
class Work
  include Sidekiq::Worker
  sidekiq_options retry: 20
  sidekiq_retry_in { 1 }

  def perform(job, kind, tried, _payload)
    raise 'the first try' if kind == 'fails' && !File.exist?(tried) && File.write(tried, '')

    sleep 10 * CONFIG['pause_ms'] / 1000.0 if File.exist?(CONFIG['slow'])
    say('done', job)
  end
end

if $PROGRAM_NAME == __FILE__
  job = 0
  sizes = CONFIG.fetch('sizes', [0])
  until File.exist?(CONFIG['stop'])
    begin
      kind = CONFIG['kinds'][job % CONFIG['kinds'].size]
      args = [job, kind, "#{CONFIG['stop']}.#{job}", 'x' * sizes[job % sizes.size]]
      kind == 'later' ? Work.perform_in(CONFIG['later_ms'] / 1000.0, *args) : Work.perform_async(*args)
      say('queued', job)
    rescue StandardError => e
      say('error', e.message)
    end
    job += 1
    sleep CONFIG['pause_ms'] / 1000.0
  end
  say('stopped', 'all')
end
