import java.util.Set;
import redis.clients.jedis.HostAndPort;
import redis.clients.jedis.RedisClient;
import redis.clients.jedis.RedisClusterClient;
import redis.clients.jedis.UnifiedJedis;
import redis.clients.jedis.exceptions.JedisDataException;
import redis.clients.jedis.search.FTCreateParams;
import redis.clients.jedis.search.schemafields.NumericField;

/** Jedis: all workers share a client and its pools. It first creates, searches and drops an index. */
final class JedisApp {
  public static void main(String[] args) {
    Workers w = Workers.of(args);
    UnifiedJedis client = w.clusterMode()
        ? RedisClusterClient.create(Set.of(new HostAndPort(w.host(), w.port())), w.username(), w.password())
        : RedisClient.create(w.host(), w.port(), w.username(), w.password());
    useIndex(client, w.key() + ":index");
    w.run(client::incr);
  }

  private static void useIndex(UnifiedJedis client, String name) {
    Runnable create = () -> client.ftCreate(name, FTCreateParams.createParams().prefix(name), NumericField.of("n"));
    create.run();
    try {
      create.run();
      throw new AssertionError("a repeated FT.CREATE has succeeded");
    } catch (JedisDataException e) {
      if (!"Index already exists".equals(e.getMessage())) {
        throw e;
      }
    }
    client.hset(name, "n", "1");
    long found = client.ftSearch(name, "@n:[1 1]").getTotalResults();
    if (found != 1) {
      throw new AssertionError(found + " documents, want 1");
    }
    client.ftDropIndexDD(name);
  }
}
