"""Build the overview's posts in channels, and their daily schedule."""

from collections.abc import Callable
from functools import partial

from sqlalchemy import Engine

from bot import store
from bot.app.factories.base import watch_settings
from bot.config.loader import Config
from bot.core.names import ClusterName
from bot.core.times.daily_time import DailyTime
from bot.services.daily_post import DailyPost
from bot.services.history.outside import OutsideHistory
from bot.services.overview.service import OverviewService
from bot.slack.outbound.overview_posts import OverviewPosts
from bot.store.repositories.daily_posts import SqlDailyPosts


def build_overview_posts(config: Config, overview: OverviewService, clock: Callable[[], int]) -> OverviewPosts:
    channels = {ClusterName(name): table.watch_channel for name, table in config.clusters.items() if table.watch}
    return OverviewPosts(overview, channels, clock)


def build_outside_history(config: Config, engine: Engine) -> OutsideHistory:
    return OutsideHistory(store.SqlRecords(engine), watch_settings(config))


def build_daily_posts(
    config: Config, engine: Engine, overview: OverviewService, clock: Callable[[], int]
) -> list[DailyPost]:
    times_by_channel: dict[str, list[DailyTime]] = {}
    for table in config.clusters.values():
        if table.watch and table.watch.daily_overview:
            times_by_channel.setdefault(table.watch_channel, []).append(DailyTime.parse(table.watch.daily_overview))
    posts = build_overview_posts(config, overview, clock)
    outside = build_outside_history(config, engine)
    schedules = []
    for channel, times in times_by_channel.items():
        post = DailyPost(
            channel,
            times,
            SqlDailyPosts(engine),
            partial(posts.is_polled, channel),
            partial(posts.render_daily, channel, config.slack.language, outside),
            clock,
            is_reading=partial(posts.is_reading, channel),
            max_wait_us=posts.max_wait_us(channel),
        )
        schedules.append(post)
    return schedules
