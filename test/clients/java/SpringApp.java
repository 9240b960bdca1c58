import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import org.springframework.data.redis.connection.RedisClusterConfiguration;
import org.springframework.data.redis.connection.RedisConfiguration;
import org.springframework.data.redis.connection.RedisStandaloneConfiguration;
import org.springframework.data.redis.connection.lettuce.LettuceConnectionFactory;
import org.springframework.data.redis.core.RedisTemplate;
import org.springframework.data.redis.serializer.RedisSerializer;
import org.springframework.session.Session;
import org.springframework.session.SessionRepository;
import org.springframework.session.data.redis.RedisSessionRepository;

/** Spring Data Redis with Spring Session: each worker counts visits in its own session. */
final class SpringApp {
  public static void main(String[] args) {
    Workers w = Workers.of(args);
    var config = w.clusterMode()
        ? new RedisClusterConfiguration().clusterNode(w.host(), w.port())
        : new RedisStandaloneConfiguration(w.host(), w.port());
    config.setUsername(w.username());
    config.setPassword(w.password());
    LettuceConnectionFactory factory = new LettuceConnectionFactory((RedisConfiguration) config);
    factory.start();
    RedisTemplate<String, Object> template = new RedisTemplate<>();
    template.setConnectionFactory(factory);
    template.setKeySerializer(RedisSerializer.string());
    template.setHashKeySerializer(RedisSerializer.string());
    template.afterPropertiesSet();
    SessionRepository<?> sessions = new RedisSessionRepository(template);
    Map<String, String> cookies = new ConcurrentHashMap<>();
    w.run(user -> visit(sessions, cookies, user));
  }

  private static <S extends Session> long visit(SessionRepository<S> sessions, Map<String, String> cookies, String user) {
    S session = cookies.containsKey(user) ? sessions.findById(cookies.get(user)) : sessions.createSession();
    if (session == null) {
      throw new AssertionError("the session of " + user + " is lost");
    }
    long visits = session.getAttributeOrDefault("visits", 0L) + 1;
    session.setAttribute("visits", visits);
    sessions.save(session);
    cookies.put(user, session.getId());
    return visits;
  }
}
