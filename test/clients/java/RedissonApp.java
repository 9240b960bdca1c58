import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import org.redisson.Redisson;
import org.redisson.api.RAtomicLong;
import org.redisson.api.RLock;
import org.redisson.api.RTopic;
import org.redisson.api.RedissonClient;
import org.redisson.config.Config;

/** Redisson: the workers read and write one counter under a lock, and announce each number on a topic. */
final class RedissonApp {
  public static void main(String[] args) {
    Workers w = Workers.of(args);
    Config config = new Config().setUsername(w.username()).setPassword(w.password());
    String address = "redis://" + w.host() + ":" + w.port();
    if (w.clusterMode()) {
      config.useClusterServers().addNodeAddress(address);
    } else {
      config.useSingleServer().setAddress(address);
    }
    RedissonClient client = Redisson.create(config);
    Map<Long, CompletableFuture<Void>> announced = new ConcurrentHashMap<>();
    RTopic topic = client.getTopic("numbers");
    topic.addListener(Long.class, (channel, n) -> announced.get(n).complete(null));
    w.run(key -> {
      long n = increment(client.getLock("{a}lock"), client.getAtomicLong("counter"), w.clusterMode());
      CompletableFuture<Void> received = new CompletableFuture<>();
      if (announced.put(n, received) != null) {
        throw new AssertionError("two workers have counted " + n);
      }
      topic.publish(n);
      received.get(5, TimeUnit.SECONDS);
      return n;
    });
  }

  private static long increment(RLock lock, RAtomicLong counter, boolean slotsMove) throws InterruptedException {
    if (slotsMove) {
      // Waiters learn of a release from a shard channel. Its messages can be lost when the slot moves, and lock() then
      // tries again only every 30 s.
      while (!lock.tryLock(2, TimeUnit.SECONDS)) {
        continue;
      }
    } else {
      lock.lock();
    }
    try {
      long n = counter.get() + 1;
      counter.set(n);
      return n;
    } finally {
      while (lock.isHeldByCurrentThread()) { // a request that is sent again after a crash acquires it twice
        lock.unlock();
      }
    }
  }
}
