import com.google.gson.Gson;
import com.google.gson.annotations.SerializedName;
import java.util.HashMap;
import java.util.Map;
import java.util.concurrent.Executors;
import java.util.concurrent.TimeUnit;

/** The settings and workers that the programs of this folder share; see the comment of the Go package. */
record Workers(String host, int port, String username, String password, String key, int workers,
    @SerializedName("cluster_mode") boolean clusterMode, @SerializedName("pause_ms") int pauseMs) {
  private static final Gson JSON = new Gson();

  interface Counter {
    long count(String key) throws Exception;
  }

  static Workers of(String[] args) {
    return JSON.fromJson(args[0], Workers.class);
  }

  /** Calls the counter in a loop and reports each result. A failed assertion ends the program. */
  void run(Counter counter) {
    for (int i = 0; i < workers; i++) {
      int worker = i;
      Executors.newScheduledThreadPool(1).scheduleWithFixedDelay(() -> step(counter, worker), 0, pauseMs, TimeUnit.MILLISECONDS);
    }
  }

  private void step(Counter counter, int worker) {
    Map<String, Object> line = new HashMap<>(Map.of("worker", worker, "op", "count"));
    try {
      line.put("value", counter.count(key + ":" + worker));
    } catch (Exception e) {
      line.put("error", e + (e.getCause() == null ? "" : ": " + e.getCause()));
    } catch (Error e) {
      e.printStackTrace();
      Runtime.getRuntime().halt(1);
    }
    line.put("at", System.currentTimeMillis());
    System.out.println(JSON.toJson(line));
  }
}
