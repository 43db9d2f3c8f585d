// A node for the `broadcast` workload: every value that one node accepts must reach all nodes.
//
// Messages are JSON lines on standard input and output. Standard error is the log.
// The node answers clients at once, and sends each value to each peer until the peer acknowledges it.
//
//     javac -d classes Node.java
//     quorate test --challenge 3c --bin java -- -cp "$PWD/classes" Node

import java.io.*;
import java.util.*;
import java.util.concurrent.*;
import java.util.regex.*;

public class Node {
    private String id = "";
    private final Set<Object> values = new LinkedHashSet<>(); // In memory only: a crash loses them.
    private final Map<String, Set<Object>> unacknowledged = new TreeMap<>(); // By peer.

    /** `fields` is JSON text. A collection of numbers prints as a JSON array. */
    private void send(String dest, String type, String fields) {
        String body = "{\"type\":\"" + type + "\"" + fields + "}";
        System.out.println("{\"src\":\"" + id + "\",\"dest\":\"" + dest + "\",\"body\":" + body + "}");
    }

    private void learn(Object value, String src) {
        if (values.add(value)) {
            System.err.println("learned " + value + " from " + src);
            unacknowledged.values().forEach(pending -> pending.add(value));
        }
    }

    private synchronized void handle(String src, Map<?, ?> body) {
        String inReplyTo = body.containsKey("msg_id") ? ",\"in_reply_to\":" + body.get("msg_id") : "";
        List<?> messages = (List<?>) body.get("messages");
        switch ((String) body.get("type")) {
            case "init" -> {
                id = (String) body.get("node_id");
                for (Object peer : (List<?>) body.get("node_ids")) {
                    if (!peer.equals(id)) unacknowledged.put((String) peer, new LinkedHashSet<>(values));
                }
                send(src, "init_ok", inReplyTo);
            }
            // The topology is only advice: this node talks to all others.
            case "topology" -> send(src, "topology_ok", inReplyTo);
            case "broadcast" -> {
                learn(body.get("message"), src);
                send(src, "broadcast_ok", inReplyTo);
            }
            case "read" -> send(src, "read_ok", inReplyTo + ",\"messages\":" + values);
            case "gossip" -> {
                messages.forEach(value -> learn(value, src));
                send(src, "gossip_ok", inReplyTo + ",\"messages\":" + messages);
            }
            case "gossip_ok" -> messages.forEach(unacknowledged.get(src)::remove);
            default -> send(src, "error", inReplyTo + ",\"code\":10,\"text\":\"not supported\"");
        }
    }

    private synchronized void gossip(ScheduledExecutorService timer) {
        unacknowledged.forEach((peer, pending) -> {
            if (!pending.isEmpty()) send(peer, "gossip", ",\"messages\":" + pending);
        });
        // A longer interval saves messages and adds latency. Jitter keeps the nodes out of step.
        timer.schedule(() -> gossip(timer), ThreadLocalRandom.current().nextInt(600, 1000), TimeUnit.MILLISECONDS);
    }

    private static final Pattern TOKEN = Pattern.compile("\"(?:[^\"\\\\]|\\\\.)*+\"|[\\[\\]{}]|[^\\s\\[\\]{},:]+");

    /** Reads the value that starts at the current token of valid JSON. Numbers are integers; escapes stay as written. */
    private static Object parse(Matcher tokens) {
        String token = tokens.group();
        if (token.equals("{") || token.equals("[")) {
            List<Object> items = new ArrayList<>();
            while (tokens.find() && !"]}".contains(tokens.group())) items.add(parse(tokens));
            if (token.equals("[")) return items;
            Map<Object, Object> object = new HashMap<>();
            for (int i = 0; i < items.size(); i += 2) object.put(items.get(i), items.get(i + 1));
            return object;
        }
        return switch (token) {
            case "null" -> null;
            case "true", "false" -> Boolean.valueOf(token);
            default -> token.startsWith("\"") ? token.substring(1, token.length() - 1) : Long.valueOf(token);
        };
    }

    public static void main(String[] args) throws IOException {
        Node node = new Node();
        ScheduledExecutorService timer = Executors.newSingleThreadScheduledExecutor();
        node.gossip(timer);
        try (BufferedReader input = new BufferedReader(new InputStreamReader(System.in))) {
            for (String line; (line = input.readLine()) != null; ) {
                Matcher tokens = TOKEN.matcher(line);
                tokens.find();
                Map<?, ?> message = (Map<?, ?>) parse(tokens);
                node.handle((String) message.get("src"), (Map<?, ?>) message.get("body"));
            }
        } finally {
            timer.shutdownNow();
        }
    }
}
