import io.lettuce.core.RedisClient;
import io.lettuce.core.RedisURI;
import io.lettuce.core.api.sync.RedisStringCommands;
import io.lettuce.core.cluster.RedisClusterClient;

/** Lettuce: all workers share one connection. */
final class LettuceApp {
  public static void main(String[] args) {
    Workers w = Workers.of(args);
    RedisURI uri = RedisURI.Builder.redis(w.host(), w.port()).withAuthentication(w.username(), w.password()).build();
    RedisStringCommands<String, String> commands = w.clusterMode()
        ? RedisClusterClient.create(uri).connect().sync()
        : RedisClient.create(uri).connect().sync();
    w.run(commands::incr);
  }
}
