//! See ../../run.mjs.
use std::{env, io, sync::Arc, time::Duration};
use zookeeper_async::{Acl, CreateMode, WatchedEvent, ZkError, ZkResult, ZooKeeper};

const ZNODES: usize = 20;

async fn create(zk: &ZooKeeper, path: &str) -> ZkResult<String> {
    let acl = Acl::open_unsafe().clone();
    zk.create(path, path.into(), acl, CreateMode::Ephemeral).await
}

async fn is_right(zk: Arc<ZooKeeper>, call: usize) -> bool {
    let path = format!("/rust-{}", call / 2);
    if call % 2 == 0 {
        return create(&zk, &path).await == Err(ZkError::NodeExists);
    }
    matches!(zk.get_data(&path, false).await, Ok((data, _)) if data == path.as_bytes())
}

#[tokio::main]
async fn main() -> ZkResult<()> {
    let server = env::args().nth(1).expect("usage: bursts SERVER");
    let timeout = Duration::from_secs(18);
    let zk = Arc::new(ZooKeeper::connect(&server, timeout, |_: WatchedEvent| {}).await?);
    for i in 0..ZNODES {
        create(&zk, &format!("/rust-{i}")).await?;
    }
    println!("ready");
    for _ in io::stdin().lines() {
        let calls: Vec<_> = (0..2 * ZNODES)
            .map(|call| tokio::spawn(is_right(zk.clone(), call)))
            .collect();
        let mut right = 0;
        for call in calls {
            right += usize::from(call.await.unwrap_or(false));
        }
        println!("{right} right");
    }
    Ok(())
}
