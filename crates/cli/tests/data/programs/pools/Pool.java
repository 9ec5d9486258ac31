import java.util.Scanner;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;

/** An echo node whose pool has a worker for each CPU. One worker blocks on the input. */
public class Pool {
    static void answer(String request) {
        String swapped = request.replace("\"src\"", "\"to\"").replace("\"dest\"", "\"src\"").replace("\"to\"", "\"dest\"");
        String typed = swapped.replaceFirst("\"type\":\\s*\"(\\w+)\"", "\"type\":\"$1_ok\"");
        System.out.println(typed.replace("\"msg_id\"", "\"in_reply_to\""));
    }

    public static void main(String[] arguments) {
        ExecutorService pool = Executors.newFixedThreadPool(Runtime.getRuntime().availableProcessors());
        pool.execute(() -> {
            Scanner input = new Scanner(System.in);
            while (input.hasNextLine()) {
                String request = input.nextLine();
                pool.execute(() -> answer(request));
            }
        });
    }
}
