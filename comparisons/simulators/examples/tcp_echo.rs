//! One tokio server and client that run both in turmoil and under `anachron cluster`, to compare the cost of a seed.
//!
//! The argument is `turmoil`, or one of the roles in `tcp_echo.toml`. `PAUSE_MS` is the time between requests.

use std::time::Duration;

use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt};
use turmoil::Result;

const REQUESTS: u64 = 5_000;
const LISTEN_ADDRESS: (&str, u16) = ("0.0.0.0", 9000);
const SERVER_ADDRESS: (&str, u16) = ("server", 9000);
/// The default latency of a cluster file.
const LATENCY: Duration = Duration::from_millis(1);

async fn serve(mut stream: impl AsyncRead + AsyncWrite + Unpin) -> Result {
    while let Ok(number) = stream.read_u64().await {
        stream.write_u64(number).await?;
    }

    // A server that exits fails a cluster's run.
    std::future::pending().await
}

async fn send_requests(mut stream: impl AsyncRead + AsyncWrite + Unpin) -> Result {
    let pause = Duration::from_millis(std::env::var("PAUSE_MS")?.parse()?);
    for number in 0..REQUESTS {
        stream.write_u64(number).await?;
        assert_eq!(stream.read_u64().await?, number);
        if !pause.is_zero() {
            tokio::time::sleep(pause).await;
        }
    }
    Ok(())
}

fn run_in_turmoil() -> Result {
    use turmoil::net::{TcpListener, TcpStream};

    let mut sim = turmoil::Builder::new()
        .simulation_duration(Duration::from_secs(200))
        .min_message_latency(LATENCY)
        .max_message_latency(LATENCY)
        .build();
    sim.host("server", || async { serve(TcpListener::bind(LISTEN_ADDRESS).await?.accept().await?.0).await });
    sim.client("client", async { send_requests(TcpStream::connect(SERVER_ADDRESS).await?).await });
    sim.run()
}

async fn run_role(role: &str) -> Result {
    use tokio::net::{TcpListener, TcpStream};

    match role {
        "server" => serve(TcpListener::bind(LISTEN_ADDRESS).await?.accept().await?.0).await,
        "client" => send_requests(TcpStream::connect(SERVER_ADDRESS).await?).await,
        _ => Err("expected `turmoil`, `server` or `client`".into()),
    }
}

fn main() -> Result {
    let role = std::env::args().nth(1).unwrap_or_default();
    if role == "turmoil" {
        return run_in_turmoil();
    }
    tokio::runtime::Builder::new_current_thread().enable_all().build()?.block_on(run_role(&role))
}
