import io.lettuce.core.RedisCommandExecutionException;
import io.lettuce.core.RedisURI;
import io.lettuce.core.api.sync.RedisCommands;
import io.lettuce.core.cluster.RedisClusterClient;
import io.lettuce.core.cluster.SlotHash;
import io.lettuce.core.cluster.api.StatefulRedisClusterConnection;

/** Lettuce's cluster client with writes, a WATCH and a blocked pop in flight; see sidecar_shards_test.go. */
final class LettuceInFlightApp {
  private static final String WATCH_FAILED = "the watch has failed";

  public static void main(String[] args) {
    Workers w = Workers.of(args);
    RedisClusterClient client = RedisClusterClient.create(
        RedisURI.Builder.redis(w.host(), w.port()).withAuthentication(w.username(), w.password()).build());
    var shared = client.connect();
    var watching = client.connect();
    var blocking = client.connect();
    w.run(key -> {
      if (key.endsWith(":2")) {
        return watch(client, watching, key, w.pauseMs());
      }
      return key.endsWith(":3") ? Long.parseLong(blocking.sync().blpop(0, key).getValue()) : shared.sync().incr(key);
    });
  }

  /** Lettuce has transactions only on a node's connection, so the application follows a moved slot itself. */
  private static long watch(RedisClusterClient client, StatefulRedisClusterConnection<String, String> cluster, String key, int pauseMs)
      throws InterruptedException {
    String owner = owner(client, key);
    RedisCommands<String, String> node = cluster.getConnection(owner).sync();
    try {
      node.watch(key);
      String value = node.get(key);
      long n = (value == null ? 0 : Long.parseLong(value)) + 1;
      Thread.sleep(pauseMs);
      node.multi();
      node.set(key, Long.toString(n));
      if (!node.exec().wasDiscarded()) {
        return n;
      }
    } catch (RedisCommandExecutionException e) {
      if (!e.getMessage().startsWith("MOVED") && !e.getMessage().startsWith("EXECABORT")) {
        throw e;
      }
    }
    for (int i = 0; i < 50 && owner.equals(owner(client, key)); i++) {
      Thread.sleep(pauseMs);
      client.refreshPartitions();
    }
    throw new IllegalStateException(WATCH_FAILED);
  }

  private static String owner(RedisClusterClient client, String key) {
    return client.getPartitions().getPartitionBySlot(SlotHash.getSlot(key)).getNodeId();
  }
}
