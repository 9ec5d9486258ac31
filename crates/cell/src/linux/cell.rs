//! Lets the threads of a program run, one at a time, until all of them wait.

use std::collections::BTreeSet;
use std::io::{self, PipeReader, Read as _};
use std::os::unix::process::CommandExt as _;
use std::process::{Child, Command};
use std::thread;
use std::time::{Duration, Instant};

use nix::errno::Errno;
use nix::poll::PollTimeout;
use nix::sys::signal::{Signal, killpg};
use nix::sys::wait::{Id, WaitPidFlag, waitid};
use nix::unistd::Pid;
use rand_chacha::ChaCha8Rng;
use rand_core::{Rng as _, SeedableRng as _};

use crate::linux::calls::Decision;
use crate::linux::clock::Clock;
use crate::linux::exec::{Became, exec};
use crate::linux::filter::filter;
use crate::linux::kernel::{Answer, Call, Heard, Installed, Listener, intercept};
use crate::linux::output::{Input, Output};
use crate::linux::proc::{Activity, activity, descendants, family};
use crate::linux::threads::{Process, State, Thread, Threads};
use crate::linux::wait::{Over, Wait};
use crate::{CALLS, COMPUTING, Clocks, OUTPUT, Oddity, Restless, STUCK, Standing, StartError};

/// After so many milliseconds without a call the cell looks what the threads are doing.
const PATIENCE: u8 = 2;

/// The first number that a process takes for its own: the kernel's end at four million.
const FIRST_NUMBER: u32 = 5_000_000;

/// A program in virtual time. It ends when the cell is dropped, and with the thread that started it.
pub struct Cell {
    child: Child,
    pub(crate) listener: Listener,
    pub(crate) clock: Clock,
    pub(crate) random: ChaCha8Rng,
    pub(crate) threads: Threads,
    /// What its next process takes for its own number.
    next_number: u32,
    input: Input,
    output: Output,
    errors: Output,
    /// How often it has asked whether anything is there, since it was last given something.
    pub(crate) idle_questions: u32,
    /// Whether a signal may have taken threads out of their waits.
    pub(crate) is_signalled: bool,
    pub(crate) oddities: BTreeSet<Oddity>,
    /// How many calls have come.
    calls: u64,
    /// The last time that it was seen to do something, and its processor time then.
    seen: Option<(Instant, u64)>,
    /// For how many seconds it may compute.
    patience: u64,
    end: Option<Standing>,
}

impl Cell {
    /// Starts a program. Its standard streams are the cell's.
    ///
    /// # Errors
    /// When there is no such program, or no cell on this machine.
    pub fn start(mut command: Command, seed: u64, now: Clocks) -> Result<Self, StartError> {
        let refused = |error: io::Error| StartError::NoCell(error.to_string());
        let mut clock = Clock::new(now).map_err(refused)?;
        let mut random = ChaCha8Rng::seed_from_u64(seed);
        let next_number = FIRST_NUMBER + random.next_u32() % FIRST_NUMBER;
        let (stdin, input) = io::pipe().map_err(refused)?;
        let (output, stdout) = io::pipe().map_err(refused)?;
        let (errors, stderr) = io::pipe().map_err(refused)?;
        let (report, reporter) = io::pipe().map_err(refused)?;
        command.stdin(stdin).stdout(stdout).stderr(stderr).process_group(0);
        intercept(&mut command, filter(), reporter);
        let (attended, child) = thread::scope(|scope| {
            // `spawn` returns when the program runs, and it runs only when its `exec` has been answered.
            let attendant = scope.spawn(|| attend(report, &mut clock, &mut random));
            let child = command.spawn();
            // The pipe's other end goes with it: without a process, the attendant hears that nothing comes.
            drop(command);
            (attendant.join().expect("the attendant doesn't panic"), child)
        });
        let listener = match (attended, &child) {
            (Ok(Some(listener)), Ok(_)) => listener,
            (Err(error), _) => {
                let _ = child.map(|mut child| child.wait());
                return Err(match error {
                    Errno::ENOEXEC => StartError::Clocks,
                    _ => StartError::NoCell(why(error)),
                });
            }
            (Ok(_), Err(_)) => return Err(StartError::Program(child.expect_err("as matched"))),
            (Ok(None), Ok(_)) => {
                let _ = child.map(|mut child| child.wait());
                return Err(StartError::NoCell(
                    "the child process exited before it could execute the program".into(),
                ));
            }
        };
        let child = child.map_err(StartError::Program)?;
        let mut cell = Self {
            listener,
            clock,
            random,
            threads: Threads::default(),
            next_number,
            input: Input::new(input),
            output: Output::new(output),
            errors: Output::new(errors),
            idle_questions: 0,
            is_signalled: false,
            oddities: BTreeSet::new(),
            calls: 0,
            seen: None,
            patience: COMPUTING,
            end: None,
            child,
        };
        let id = cell.child.id();
        cell.meet(id, State::Runs);
        Ok(cell)
    }

    /// Lets the program compute for so many seconds without a call that waits, instead of [`COMPUTING`].
    pub fn set_patience(&mut self, seconds: u64) {
        self.patience = seconds;
    }

    /// Gives the program something to read.
    pub fn write(&mut self, bytes: &[u8]) {
        self.idle_questions = 0;
        self.input.write(bytes);
    }

    /// Lets the program do all that it can do at this time.
    pub fn run(&mut self, now: Clocks) -> Standing {
        if let Some(end) = self.end {
            return end;
        }
        self.clock.set(now).expect("a page of memory can be written");
        let calls = self.calls;
        (self.output.length, self.errors.length) = (0, 0);
        self.seen = None;
        while self.end.is_none() {
            if self.threads.one_runs() {
                self.listen();
            } else if !self.advance() {
                break;
            }
            if self.calls - calls > CALLS {
                self.stop(Restless::Calls);
            }
        }
        if self.end.is_none() {
            self.read();
        }
        self.end.unwrap_or(Standing::Quiet)
    }

    /// When the program goes on by itself, by its monotonic clock.
    pub fn wakes_at(&self, now: Clocks) -> Option<u64> {
        if self.end.is_some() {
            return None;
        }
        self.threads.waiting().into_iter().filter_map(|(_, wait)| wait.until.due(now)).min()
    }

    /// The lines that it has written since they were last asked for.
    pub fn output(&mut self) -> Vec<String> {
        self.output.take()
    }

    /// The same for what it has written to its standard error.
    pub fn errors(&mut self) -> Vec<String> {
        self.errors.take()
    }

    /// What the cell has refused it, or put an end to.
    pub fn oddities(&self) -> impl Iterator<Item = Oddity> {
        self.oddities.iter().copied()
    }

    /// How many of its system calls have come to the cell.
    pub fn calls(&self) -> u64 {
        self.calls
    }

    /// Waits until one more thread has stopped at a call.
    fn listen(&mut self) {
        match self.listener.hear(PollTimeout::from(PATIENCE)) {
            Heard::Call(call) => self.hear(call),
            Heard::Silence => self.look(),
            Heard::End => self.finish_alone(),
        }
    }

    fn hear(&mut self, call: Call) {
        self.calls += 1;
        self.seen = None;
        if let Some(known) = self.threads.position(call.thread) {
            // If it was waiting, a signal has taken it out of its call, and the call begins again.
            self.threads.all[known].state = State::Calls(call);
        } else {
            self.threads.unheard = self.threads.unheard.saturating_sub(1);
            self.meet(call.thread, State::Calls(call));
        }
    }

    /// Takes in a thread that is new.
    fn meet(&mut self, id: u32, state: State) {
        // A thread that has ended has no call to answer.
        let Some((process, parent)) = family(id) else { return };
        if self.threads.process(process).is_none() {
            let Ok(new) = Process::new(process, parent, self.next_number) else { return };
            self.next_number += 1;
            self.threads.processes.push(new);
        }
        self.threads.all.push(Thread { id, process, state });
    }

    /// Lets one thread go on. False if none can at this time.
    fn advance(&mut self) -> bool {
        if std::mem::take(&mut self.is_signalled) {
            self.find_interrupted();
            if self.threads.one_runs() || self.hears_another() {
                return true;
            }
        }
        if let Some((at, call)) = self.threads.caller() {
            let decision = self.decide(&call).unwrap_or(Decision::Answer(Answer::Kernel));
            self.carry_out(at, call, decision);
            return true;
        }
        if let Some((at, call, answer)) = self.threads.next_in_queue() {
            self.answer(at, &call, answer);
            return true;
        }
        self.input.push();
        self.end_a_wait() || self.wakes_elsewhere()
    }

    fn carry_out(&mut self, at: usize, call: Call, decision: Decision) {
        match decision {
            Decision::Answer(answer) => self.answer(at, &call, answer),
            Decision::Yield => {
                let turn = self.threads.next_turn();
                self.threads.all[at].state = State::Queues { call, answer: Answer::Value(0), turn };
            }
            Decision::Wait(what, until) => {
                let turn = self.threads.next_turn();
                self.threads.all[at].state = State::Waits(Wait { call, turn, what, until });
            }
            Decision::Start { lends } => {
                self.answer(at, &call, Answer::Kernel);
                self.threads.unheard += 1;
                if lends {
                    self.threads.all[at].state = State::Lends;
                }
            }
            Decision::EndThread => {
                self.answer(at, &call, Answer::Kernel);
                wait_for_end_of(call.thread);
                let process = self.threads.all.remove(at).process;
                if !self.threads.all.iter().any(|thread| thread.process == process) {
                    self.process_ended(process);
                }
            }
            Decision::EndProcess => {
                self.answer(at, &call, Answer::Kernel);
                let process = self.threads.all[at].process;
                wait_for_end_of(process);
                self.process_ended(process);
            }
            Decision::Exec => self.exec(at, &call),
        }
    }

    fn answer(&mut self, at: usize, call: &Call, answer: Answer) {
        // If a signal has taken it out of the call, the thread runs all the same, and makes the call again.
        self.listener.answer(call, answer);
        self.threads.all[at].state = State::Runs;
    }

    /// Ends a thread's wait as soon as it is its turn.
    pub(crate) fn queue(&mut self, at: usize, answer: Answer) {
        let turn = self.threads.next_turn();
        if let State::Waits(Wait { call, .. }) = self.threads.all[at].state {
            self.threads.all[at].state = State::Queues { call, answer, turn };
        }
    }

    fn exec(&mut self, at: usize, call: &Call) {
        let process = self.threads.all[at].process;
        match exec(&self.listener, &self.clock, &mut self.random, process, call) {
            Ok(Became::Program) => {
                self.threads.all.retain(|thread| thread.process != process || thread.id == call.thread);
                self.threads.return_loan(process);
                if let Some(only) = self.threads.position(call.thread) {
                    self.threads.all[only].state = State::Runs;
                }
            }
            Ok(Became::Same) => self.threads.all[at].state = State::Runs,
            Err(error) => self.answer(at, call, Answer::Error(error)),
        }
    }

    /// Lets the first thread go on whose wait is over.
    fn end_a_wait(&mut self) -> bool {
        let now = self.clock.now();
        let over =
            self.threads.waiting().into_iter().find_map(|(at, wait)| Some((at, wait.call, wait.over(now)?)));
        match over {
            None => false,
            Some((at, call, Over::Answer(answer))) => {
                self.answer(at, &call, answer);
                true
            }
            Some((at, call, Over::Again)) => {
                self.threads.all[at].state = State::Calls(call);
                true
            }
        }
    }

    /// Whether a thread has woken that slept in a call which doesn't come to the cell.
    fn wakes_elsewhere(&mut self) -> bool {
        if !self.threads.all.iter().any(|thread| matches!(thread.state, State::Sleeps)) {
            return false;
        }
        // It may have slept because a pipe was full.
        let before = self.output.length + self.errors.length;
        self.read();
        if self.end.is_some() {
            return false;
        }
        let has_room = self.output.length + self.errors.length > before;
        let mut one_wakes = false;
        for thread in &mut self.threads.all {
            let sleeps = matches!(thread.state, State::Sleeps);
            if sleeps && (has_room || activity(thread.id) != Activity::Sleeps) {
                thread.state = State::Runs;
                one_wakes = true;
            }
        }
        one_wakes || self.hears_another()
    }

    /// Whether a thread has come as far as a call of ours. Asked after a look at what threads do: one that woke and sleeps again by
    /// then sleeps at such a call.
    fn hears_another(&mut self) -> bool {
        let Heard::Call(call) = self.listener.hear(PollTimeout::ZERO) else { return false };
        self.hear(call);
        true
    }

    /// Finds threads that a signal has taken out of their waits.
    fn find_interrupted(&mut self) {
        for thread in &mut self.threads.all {
            let is_held = matches!(thread.state, State::Waits(_) | State::Queues { .. } | State::Calls(_));
            if is_held && activity(thread.id) != Activity::Sleeps {
                thread.state = State::Runs;
            }
        }
    }

    /// Nothing has come for a while: looks what the running threads are doing.
    fn look(&mut self) {
        // It may stand still because a pipe is full.
        self.read();
        if self.end.is_some() {
            // It wrote too much. That its processes are gone is no end of its own.
            return;
        }
        let mut used = 0;
        let mut ended = Vec::new();
        for at in 0..self.threads.all.len() {
            let Thread { id, process, state: State::Runs } = self.threads.all[at] else { continue };
            match activity(id) {
                Activity::Busy { used: ticks } => used += ticks,
                Activity::Gone => ended.push((id, process)),
                Activity::Sleeps => match self.listener.hear(PollTimeout::ZERO) {
                    // It sleeps there.
                    Heard::Call(call) => return self.hear(call),
                    Heard::Silence => self.threads.all[at].state = State::Sleeps,
                    Heard::End => return self.finish_alone(),
                },
            }
        }
        for (id, process) in ended {
            self.threads.all.retain(|thread| thread.id != id);
            if activity(process) == Activity::Gone {
                self.process_ended(process);
            }
        }
        if self.end.is_some() {
            return;
        }
        let runs = |thread: &Thread| matches!(thread.state, State::Runs);
        if self.threads.unheard > 0 && !self.threads.all.iter().any(runs) {
            self.find_unheard();
        }
        let (since, before) = *self.seen.get_or_insert_with(|| (Instant::now(), used));
        if used.saturating_sub(before) > self.patience * 100 {
            self.stop(Restless::Computes);
        } else if since.elapsed() > Duration::from_secs(STUCK) && used == before {
            self.stop(Restless::Stuck);
        }
    }

    /// Looks for threads that were started and sleep before their first call. There are none if the start has failed.
    fn find_unheard(&mut self) {
        let all = self.threads.processes.iter().flat_map(|process| descendants(process.id));
        let unknown: Vec<u32> = all.filter(|id| self.threads.position(*id).is_none()).collect();
        let live =
            unknown.into_iter().map(|id| (id, activity(id))).filter(|(_, does)| *does != Activity::Gone);
        let live: Vec<(u32, Activity)> = live.collect();
        if live.is_empty() {
            self.threads.unheard = 0;
        }
        for (id, does) in live {
            if does == Activity::Sleeps && self.threads.unheard > 0 {
                if let Heard::Call(call) = self.listener.hear(PollTimeout::ZERO) {
                    return self.hear(call);
                }
                self.threads.unheard -= 1;
                self.meet(id, State::Sleeps);
            }
        }
    }

    fn process_ended(&mut self, id: u32) {
        self.threads.end_process(id);
        // The kernel shows that a process has ended a moment before it wakes who waits for that. This call takes the same lock.
        let first = Id::Pid(Pid::from_raw(self.child.id().cast_signed()));
        let _ = waitid(first, WaitPidFlag::WEXITED | WaitPidFlag::WNOHANG | WaitPidFlag::WNOWAIT);
        // Its parent hears of it by a signal.
        self.is_signalled = true;
        if id == self.child.id() {
            self.finish();
        }
    }

    /// The program has ended, and no process is left.
    fn finish_alone(&mut self) {
        self.threads = Threads::default();
        self.finish();
    }

    /// The program's first process has ended.
    fn finish(&mut self) {
        if !self.threads.processes.iter().all(|process| process.id == self.child.id()) {
            self.oddities.insert(Oddity::LeftBehind);
        }
        self.kill();
        self.output.end();
        self.errors.end();
        let status = self.child.wait().expect("a child that nothing else waits for");
        self.end = Some(Standing::Ended(status));
    }

    /// The program doesn't come to rest, and is ended.
    fn stop(&mut self, why: Restless) -> Standing {
        self.kill();
        self.output.end();
        self.errors.end();
        let end = Standing::Restless(why);
        self.end = Some(end);
        end
    }

    fn read(&mut self) {
        self.output.read();
        self.errors.read();
        if self.output.length + self.errors.length > OUTPUT {
            self.stop(Restless::Writes);
        }
    }

    /// Ends all its processes. Its first one has to be waited for after this, not before: until then nothing else has its number.
    fn kill(&self) {
        let _ = killpg(Pid::from_raw(self.child.id().cast_signed()), Signal::SIGKILL);
    }
}

impl Drop for Cell {
    fn drop(&mut self) {
        if !matches!(self.end, Some(Standing::Ended(_))) {
            self.kill();
            let _ = self.child.wait();
        }
        self.threads.processes.iter().for_each(|process| wait_for_end_of(process.id));
    }
}

/// Answers a new process until it has become the program. `None` if it never does.
fn attend(
    mut report: PipeReader,
    clock: &mut Clock,
    random: &mut ChaCha8Rng,
) -> Result<Option<Listener>, Errno> {
    let mut said = [0; Installed::SIZE];
    if report.read_exact(&mut said).is_err() {
        return Ok(None);
    }
    let Installed { process, listener } = Installed::read(said);
    let number = listener?;
    let mut attended = || {
        let new = Process::new(process.cast_unsigned(), 0, 0)?;
        let listener = Listener::new(new.file(number)?);
        loop {
            match listener.hear(PollTimeout::from(100_u8)) {
                Heard::Call(call) if matches!(call.number, libc::SYS_execve | libc::SYS_execveat) => {
                    if exec(&listener, clock, random, process.cast_unsigned(), &call)? == Became::Program {
                        return Ok(Some(listener));
                    }
                }
                Heard::Call(call) => drop(listener.answer(&call, Answer::Kernel)),
                Heard::Silence => {}
                Heard::End => return Ok(None),
            }
        }
    };
    let result = attended();
    if result.is_err() {
        // It would wait for an answer forever.
        let _ = nix::sys::signal::kill(Pid::from_raw(process), Signal::SIGKILL);
    }
    result
}

/// Waits until a thread or a process that is ending has ended: until then it may still wake others.
fn wait_for_end_of(id: u32) {
    let begin = Instant::now();
    while activity(id) != Activity::Gone && begin.elapsed() < Duration::from_secs(STUCK) {
        thread::yield_now();
    }
}

fn why(error: Errno) -> String {
    match error {
        Errno::EPERM | Errno::EACCES => "permission to intercept system calls was denied\n\
             hint: in Docker, start the container with `--cap-add SYS_PTRACE`"
            .to_owned(),
        Errno::ENOSYS | Errno::EINVAL => {
            format!("seccomp user notification requires Linux 5.9 or later ({error})")
        }
        _ => error.to_string(),
    }
}
