//! Creates a mount namespace, and starts programs in it.
//!
//! A process with several threads cannot create a user namespace, so a child makes the mounts. The supervisor then keeps the
//! namespace alive through file descriptors. Its mounts vanish with the last of them, even if the supervisor is killed.

use std::fs::File;
use std::io::{self, PipeWriter, Read as _, Write as _};
use std::os::fd::AsRawFd as _;
use std::os::unix::fs::MetadataExt as _;
use std::path::{Path, PathBuf};
use std::process::Command;

use nix::errno::Errno;
use nix::fcntl::{OFlag, open};
use nix::mount::{MntFlags, MsFlags, mount, umount2};
use nix::sched::{CloneFlags, setns, unshare};
use nix::sys::prctl;
use nix::sys::signal::{Signal, kill};
use nix::sys::stat::Mode;
use nix::unistd::{Pid, chdir, mkdir, pause, pivot_root, write};

use crate::linux::kernel::run_before_exec;
use crate::linux::launcher::with_only_file;

/// The factor by which a child multiplies the index of a step that has failed, before it adds the error number.
const STEP_FACTOR: i32 = 4_096;

const FORBIDDEN: &str = "hint: in Docker, start the container with `--privileged --tmpfs /tmp:exec`\n\
    hint: elsewhere, run as root or allow user namespaces: on Ubuntu with `sysctl kernel.apparmor_restrict_unprivileged_userns=0`, \
    and on other systems with `sysctl user.max_user_namespaces=10000` or `sysctl kernel.unprivileged_userns_clone=1`";

const NO_OVERLAY: &str = "hint: a root needs overlayfs and Linux 5.11 or later, and `TMPDIR` and `--data` must be on a local file \
    system such as ext4, XFS or tmpfs, which a container's own files are not";

/// One action of a child process. It only makes system calls, so it can run between `fork` and `exec`.
pub(crate) enum Step {
    /// Creates the mount namespace. If that needs a user namespace, these are its user and group ID maps.
    Unshare([String; 2]),
    /// Joins a user namespace, if there is one, and a mount namespace, given the paths of their files.
    Join(Option<PathBuf>, PathBuf),
    CreateDirectory(PathBuf),
    CreateFile(PathBuf),
    ChangeDirectory(PathBuf),
    Tmpfs(PathBuf),
    Bind {
        source: PathBuf,
        target: PathBuf,
    },
    Overlay {
        source: PathBuf,
        target: PathBuf,
        options: Vec<u8>,
        /// Whether the directory stays empty if overlayfs does not support its file system.
        is_optional: bool,
    },
    /// Makes a mount the root. The old root is detached from the second path, which is then the third.
    Pivot([PathBuf; 3]),
    /// Reports the process's ID, and waits to be killed.
    Report(PipeWriter),
}

impl Step {
    /// Performs some steps. The error has the index of the one that has failed.
    pub(crate) fn run_all(steps: &[Self]) -> io::Result<()> {
        steps.iter().zip(0..).try_for_each(|(step, index)| {
            step.run().map_err(|error| io::Error::from_raw_os_error(index * STEP_FACTOR + error as i32))
        })
    }

    fn run(&self) -> Result<(), Errno> {
        const NONE: Option<&str> = None;
        let open = |path: &Path, flags| open(path, flags | OFlag::O_CLOEXEC, Mode::S_IRWXU);
        match self {
            Self::Unshare([users, groups]) => {
                if unshare(CloneFlags::CLONE_NEWNS).is_err() {
                    unshare(CloneFlags::CLONE_NEWUSER | CloneFlags::CLONE_NEWNS)?;
                    for (path, text) in [
                        ("/proc/self/setgroups", "deny"),
                        ("/proc/self/uid_map", users),
                        ("/proc/self/gid_map", groups),
                    ] {
                        write(open(path.as_ref(), OFlag::O_WRONLY)?, text.as_bytes())?;
                    }
                }
                // Otherwise, the mounts would also appear on the machine.
                mount(NONE, "/", NONE, MsFlags::MS_REC | MsFlags::MS_PRIVATE, NONE)
            }
            Self::Join(users, mounts) => {
                // A member of the user namespace may not open the supervisor's files.
                let mounts = open(mounts, OFlag::O_RDONLY)?;
                if let Some(users) = users {
                    setns(open(users, OFlag::O_RDONLY)?, CloneFlags::CLONE_NEWUSER)?;
                }
                setns(mounts, CloneFlags::CLONE_NEWNS)
            }
            Self::CreateDirectory(path) => mkdir(path, Mode::from_bits_truncate(0o755)),
            Self::CreateFile(path) => open(path, OFlag::O_CREAT).map(drop),
            Self::ChangeDirectory(path) => chdir(path),
            Self::Tmpfs(target) => mount(Some("tmpfs"), target, Some("tmpfs"), MsFlags::empty(), NONE),
            Self::Bind { source, target } => {
                mount(Some(source), target, NONE, MsFlags::MS_BIND | MsFlags::MS_REC, NONE)
            }
            Self::Overlay { source, target, options, is_optional } => {
                // A directory of the machine, such as one in `/tmp`, may have been removed since it was listed.
                let is_gone = || open(source, OFlag::O_PATH).is_err_and(|error| error == Errno::ENOENT);
                mount(Some("overlay"), target, Some("overlay"), MsFlags::MS_NODEV, Some(&options[..]))
                    .or_else(|error| if *is_optional || is_gone() { Ok(()) } else { Err(error) })
            }
            Self::Pivot([root, old, moved]) => {
                pivot_root(root, old).and_then(|()| umount2(moved, MntFlags::MNT_DETACH))
            }
            Self::Report(pipe) => {
                prctl::set_pdeathsig(Signal::SIGKILL)?;
                (&*pipe).write_all(&std::process::id().to_ne_bytes()).map_err(|_| Errno::EPIPE)?;
                loop {
                    pause();
                }
            }
        }
    }

    /// Returns what the step does, and the remedy if it fails.
    fn describe(&self) -> (String, &'static str) {
        match self {
            Self::Unshare(_) => ("create a mount namespace".to_owned(), FORBIDDEN),
            Self::Overlay { source, .. } => {
                (format!("mount an overlay of `{}`", source.display()), NO_OVERLAY)
            }
            Self::Bind { source, .. } => (format!("mount `{}`", source.display()), FORBIDDEN),
            _ => ("set up a mount namespace".to_owned(), FORBIDDEN),
        }
    }
}

pub(super) struct Namespace {
    /// The user namespace, if one was needed.
    users: Option<File>,
    mounts: File,
    pub(super) root: File,
    /// The directory to which the steps have changed.
    pub(super) directory: File,
}

impl Namespace {
    /// Creates a namespace in which a process has performed `steps`.
    ///
    /// An error of kind [`io::ErrorKind::Unsupported`] has the cause and a hint.
    pub(super) fn create(mut steps: Vec<Step>) -> io::Result<Self> {
        let ids = [rustix::process::geteuid().as_raw(), rustix::process::getegid().as_raw()];
        steps.insert(0, Step::Unshare(ids.map(|id| format!("{id} {id} 1"))));
        let descriptions: Vec<_> = steps.iter().map(Step::describe).collect();
        let (mut reader, writer) = io::pipe()?;
        let child = with_only_file(writer.into(), move |writer| {
            steps.push(Step::Report(writer.into()));
            let mut command = Command::new("/");
            run_before_exec(&mut command, steps);
            command.spawn()?.wait()
        })?;
        let mut id = [0; 4];
        let namespace = reader.read_exact(&mut id).and_then(|()| {
            let id = i32::from_ne_bytes(id);
            let namespace = Self::open(id);
            kill(Pid::from_raw(id), Signal::SIGKILL)?;
            namespace
        });
        let Err(error) = child.join().expect("the thread does not panic") else { return namespace };
        let Some(code) = error.raw_os_error() else { return Err(error) };
        let (step, cause) = (descriptions.get((code / STEP_FACTOR) as usize), code % STEP_FACTOR);
        let (action, hint) = step.ok_or(error)?;
        let message = format!("cannot {action}: {}\n{hint}", Errno::from_raw(cause).desc());
        Err(io::Error::new(io::ErrorKind::Unsupported, message))
    }

    fn open(process: i32) -> io::Result<Self> {
        let open = |name: &str| File::open(format!("/proc/{process}/{name}"));
        let own_users = std::fs::metadata("/proc/self/ns/user").map(|users| users.ino()).ok();
        let users =
            open("ns/user").ok().filter(|users| users.metadata().map(|users| users.ino()).ok() != own_users);
        Ok(Self { users, mounts: open("ns/mnt")?, root: open("root")?, directory: open("cwd")? })
    }

    /// Makes a command start in `directory` of this namespace.
    pub(super) fn enter(&self, command: &mut Command, directory: &Path) {
        // The child does not inherit these descriptors.
        let path = |file: &File| format!("/proc/{}/fd/{}", std::process::id(), file.as_raw_fd()).into();
        let join = Step::Join(self.users.as_ref().map(path), path(&self.mounts));
        run_before_exec(command, vec![join, Step::ChangeDirectory(directory.to_owned())]);
    }
}
