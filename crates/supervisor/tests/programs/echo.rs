//! A test program that passes each input line through one of three worker threads, and prints a heartbeat
//! when idle.

use std::collections::HashMap;
use std::io::BufRead as _;
use std::sync::mpsc::{Receiver, RecvTimeoutError, channel};
use std::sync::{Arc, Mutex};
use std::thread;
use std::time::{Duration, Instant};

fn main() {
    let start = Instant::now();
    let (to_workers, work) = channel::<String>();
    let work: Arc<Mutex<Receiver<String>>> = Arc::new(Mutex::new(work));
    let (to_writer, results) = channel();
    for worker in 0..3 {
        let (work, to_writer) = (Arc::clone(&work), to_writer.clone());
        thread::spawn(move || {
            loop {
                let Ok(line) = work.lock().expect("no worker panics").recv() else { return };
                // The iteration order differs between runs unless the supervisor seeds the program's
                // randomness.
                let letters: HashMap<char, usize> = line.chars().zip(0..).collect();
                thread::sleep(Duration::from_micros(300 * worker));
                let order: String = letters.into_keys().collect();
                to_writer.send(format!("{worker}: {order}")).expect("the writer is running");
            }
        });
    }
    thread::spawn(move || {
        loop {
            let text = match results.recv_timeout(Duration::from_millis(7)) {
                Ok(text) => text,
                Err(RecvTimeoutError::Timeout) => "beat".to_owned(),
                Err(RecvTimeoutError::Disconnected) => return,
            };
            println!("{} {text}", start.elapsed().as_micros());
        }
    });
    for line in std::io::stdin().lock().lines() {
        to_workers.send(line.expect("input is text")).expect("the workers are running");
    }
}
