//! The read-only web server for saved runs that `anachron serve` starts.

mod listing;

use std::fs::File;
use std::io::{self, Read as _, Write as _};
use std::net::{IpAddr, SocketAddr, TcpListener, TcpStream, ToSocketAddrs};
use std::path::{Component, Path, PathBuf};
use std::thread;
use std::time::Duration;

use percent_encoding::percent_decode_str;

/// The maximum size of a request line and its headers.
const MAX_REQUEST_BYTES: usize = 64 << 10;
const MAX_HEADERS: usize = 100;
/// The time after which an idle connection is closed.
const TIMEOUT: Duration = Duration::from_secs(30);

const HTML: &str = "text/html; charset=utf-8";
const TEXT: &str = "text/plain; charset=utf-8";

/// Serves the directory that [`TestRun::save`](super::TestRun::save) writes to.
///
/// The front page lists the runs. Hidden files and anything outside the directory are never served, even
/// through a symbolic link. There is no authentication.
#[derive(Debug)]
pub struct Server {
    listener: TcpListener,
    address: SocketAddr,
    store: PathBuf,
}

enum Response {
    Page(String),
    File(File, &'static str),
    /// A redirect to the same path with a trailing slash, which relative links need.
    AddSlash(String),
    /// A status line and an explanation.
    Error(&'static str, &'static str),
}

const NOT_FOUND: Response = Response::Error("404 Not Found", "file not found");

impl Server {
    /// Listens on `address`. The directory `store` need not exist yet.
    ///
    /// # Errors
    /// Fails if the address is invalid or in use.
    pub fn bind(store: impl Into<PathBuf>, address: impl ToSocketAddrs) -> io::Result<Self> {
        let listener = TcpListener::bind(address)?;
        Ok(Self { address: listener.local_addr()?, listener, store: store.into() })
    }

    /// Returns the address, including the port that the system chose for port 0.
    pub fn address(&self) -> SocketAddr {
        self.address
    }

    /// Serves requests until the process exits.
    pub fn run(&self) -> ! {
        thread::scope(|scope| {
            loop {
                // An error concerns one connection, or is a temporary lack of threads or file descriptors.
                let started = self.listener.accept().and_then(|(stream, _)| {
                    thread::Builder::new().spawn_scoped(scope, move || drop(self.serve(stream)))
                });
                if started.is_err() {
                    thread::sleep(Duration::from_millis(100));
                }
            }
        })
    }

    /// Handles one request and closes the connection.
    fn serve(&self, mut stream: TcpStream) -> io::Result<()> {
        stream.set_read_timeout(Some(TIMEOUT))?;
        stream.set_write_timeout(Some(TIMEOUT))?;
        let (mut buffer, mut length) = (vec![0; MAX_REQUEST_BYTES], 0);
        loop {
            let received = stream.read(&mut buffer[length..])?;
            length += received;
            let mut headers = [httparse::EMPTY_HEADER; MAX_HEADERS];
            let mut request = httparse::Request::new(&mut headers);
            let response = match request.parse(&buffer[..length]) {
                Ok(status) if status.is_complete() => self.respond(&request),
                Ok(_) if received > 0 && length < MAX_REQUEST_BYTES => continue,
                _ => Response::Error("400 Bad Request", "invalid request"),
            };
            return response.send(request.method != Some("HEAD"), &mut stream);
        }
    }

    fn respond(&self, request: &httparse::Request<'_, '_>) -> Response {
        if !matches!(request.method, Some("GET" | "HEAD")) {
            return Response::Error("405 Method Not Allowed", "only GET and HEAD are supported");
        }
        // Prevent DNS rebinding: a website could point its own domain to the loopback address and read the responses.
        let host = request.headers.iter().find(|header| header.name.eq_ignore_ascii_case("host"));
        if self.address.ip().is_loopback() && host.is_some_and(|host| is_domain(host.value)) {
            return Response::Error("403 Forbidden", "use `localhost` or an IP address in the URL");
        }
        let target = request.path.unwrap_or_default();
        let url_path = target.split_once('?').map_or(target, |(path, _)| path);
        if url_path == "/" {
            return Response::Page(listing::runs(&self.store));
        }
        let Some(path) = self.resolve(url_path) else { return NOT_FOUND };
        if path.is_dir() && url_path.ends_with('/') {
            Response::Page(listing::directory(&path, &percent_decode_str(url_path).decode_utf8_lossy()))
        } else if path.is_dir() {
            Response::AddSlash(url_path.trim_start_matches(['/', '\\']).to_owned())
        } else if path.is_file() {
            File::open(&path).map_or(NOT_FOUND, |file| Response::File(file, content_type(&path)))
        } else {
            NOT_FOUND
        }
    }

    /// Returns the file or directory that a URL refers to, if it is inside the store and not hidden.
    fn resolve(&self, url_path: &str) -> Option<PathBuf> {
        let decoded = percent_decode_str(url_path.strip_prefix('/')?).decode_utf8().ok()?;
        let is_visible = |path: &Path| {
            path.components().all(
                |component| matches!(component, Component::Normal(name) if !name.as_encoded_bytes().starts_with(b"."))
            )
        };
        let relative = Some(Path::new(&*decoded)).filter(|path| is_visible(path))?;
        let root = self.store.canonicalize().ok()?;
        let path = root.join(relative).canonicalize().ok()?;
        path.strip_prefix(&root).is_ok_and(is_visible).then_some(path)
    }
}

/// Returns whether a `Host` header names something other than `localhost` or an IP address.
fn is_domain(host: &[u8]) -> bool {
    let host = String::from_utf8_lossy(host);
    let name = match host.strip_prefix('[') {
        Some(ipv6) => ipv6.split(']').next(),
        None => host.split(':').next(),
    };
    name.is_none_or(|name| !name.eq_ignore_ascii_case("localhost") && name.parse::<IpAddr>().is_err())
}

fn content_type(path: &Path) -> &'static str {
    match path.extension().and_then(|extension| extension.to_str()) {
        Some("html") => HTML,
        Some("svg") => "image/svg+xml",
        Some("png") => "image/png",
        _ => TEXT,
    }
}

impl Response {
    fn send(self, with_body: bool, stream: &mut TcpStream) -> io::Result<()> {
        let mut send = |status: &str, header: &str, length: u64, body: &mut dyn io::Read| {
            let head = format!(
                "HTTP/1.1 {status}\r\n{header}\r\nContent-Length: {length}\r\nCache-Control: no-cache\r\n\
                 X-Content-Type-Options: nosniff\r\nAllow: GET, HEAD\r\nConnection: close\r\n\r\n"
            );
            stream.write_all(head.as_bytes())?;
            io::copy(&mut body.take(if with_body { length } else { 0 }), stream).map(drop)
        };
        let type_header = |content_type| format!("Content-Type: {content_type}");
        match self {
            Self::Page(html) => send("200 OK", &type_header(HTML), html.len() as u64, &mut html.as_bytes()),
            Self::File(mut file, kind) => {
                send("200 OK", &type_header(kind), file.metadata()?.len(), &mut file)
            }
            Self::AddSlash(path) => send("302 Found", &format!("Location: /{path}/"), 0, &mut io::empty()),
            Self::Error(status, text) => {
                send(status, &type_header(TEXT), text.len() as u64, &mut text.as_bytes())
            }
        }
    }
}
